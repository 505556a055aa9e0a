// The service worker caches the files that were visited, and all files after the message "keep". The generator defines
// `version`, which changes with the site's content, and `files` above this comment.

// All sites on one host share the browser's caches, so the name of a cache begins with the address of its site.
const CACHE_PREFIX = `ksim ${registration.scope} `
const CACHE_NAME = CACHE_PREFIX + version

// With this option, the browser asks the server whether its own copy of a file is current. A copy from an older version of
// the site would otherwise stay in the new cache.
const REVALIDATE = {cache: 'no-cache'}

// A cache has an empty entry of this name if it holds the whole site.
const KEPT_MARKER = 'ksim-site-is-kept'

const generatedURLs = new Set(files.map(file => cacheKey(file).href))

async function deleteOlderCaches() {
  for (const name of await caches.keys()) {
    if (name.startsWith(CACHE_PREFIX) && name !== CACHE_NAME) {
      await caches.delete(name)
    }
  }
}

// cacheKey returns the same URL for all addresses of one file.
function cacheKey(address) {
  const url = new URL(address, location)
  if (url.pathname.endsWith('/')) {
    url.pathname += 'index.html'
  }
  url.search = ''
  url.hash = ''
  return url
}

// findInCache returns the cached response for an address, or undefined if there is none or the cache cannot be read.
function findInCache(address) {
  return caches.match(cacheKey(address), {cacheName: CACHE_NAME}).catch(() => undefined)
}

// storeInCache stores a response. It throws if the download breaks off, or if the browser has no room for it.
async function storeInCache(address, response) {
  const cache = await caches.open(CACHE_NAME)
  // Many servers redirect index.html to its folder. Browsers refuse to show a cached page that is marked as redirected, and
  // a new Response lacks that mark.
  await cache.put(cacheKey(address), new Response(response.body, response))
}

// fetchAndCache answers a request from the network. A page neither waits for its files to be cached nor fails if they
// cannot be.
async function fetchAndCache(event) {
  const response = await fetch(event.request, REVALIDATE)
  if (response.status === 200) {
    event.waitUntil(storeInCache(event.request.url, response.clone()).catch(error => console.warn(error)))
  }
  return response
}

// respond prefers the cache for the site's own files, which change only together with this script. Any other file, such as
// one that an instructor has added, comes from the cache only if the server cannot be reached.
async function respond(event) {
  const cached = await findInCache(event.request.url)
  if (!cached) {
    return fetchAndCache(event)
  }
  return generatedURLs.has(cacheKey(event.request.url).href) ? cached : fetchAndCache(event).catch(() => cached)
}

// cacheFile downloads a file into the cache, unless it is already there. It throws if the file is not there afterwards.
async function cacheFile(file) {
  if (await findInCache(file)) {
    return
  }
  const response = await fetch(file, REVALIDATE)
  if (!response.ok) {
    throw new Error(`the server answered with status ${response.status}`, {cause: response.status})
  }
  await storeInCache(file, response)
}

// cacheWholeSite downloads every file that pages use, and calls report with messages about its progress. It returns the
// error that stopped it, or null.
async function cacheWholeSite(report) {
  const needed = files.filter(file => !file.startsWith('cards/')) // Only other sites show the preview images.
  for (const [done, file] of needed.entries()) {
    if (done % 20 === 0) {
      report(`${done} of ${needed.length} files`)
    }
    try {
      await cacheFile(file)
    } catch (error) {
      const reason = error.name === 'QuotaExceededError' ? 'the browser has no room for it' : error.message
      report(`The download stopped after ${done} of ${needed.length} files (${file}: ${reason}). Press again to go on.`)
      return error
    }
  }
  await storeInCache(KEPT_MARKER, new Response())
  report('The whole site is kept.')
  return null
}

// install downloads the new version of a site that was kept, before the old version is deleted. If that fails for a reason that
// may pass, it throws. The old version then stays, and the browser tries again at the next visit.
async function install() {
  const wasKept = await caches.match(cacheKey(KEPT_MARKER)).catch(() => false)
  const error = wasKept ? await cacheWholeSite(console.info) : null
  const isLasting = error?.name === 'QuotaExceededError' || error?.cause === 404
  if (error && !isLasting) {
    throw error
  }
  skipWaiting()
}

addEventListener('install', event => event.waitUntil(install()))
addEventListener('activate', event => event.waitUntil(Promise.all([deleteOlderCaches(), clients.claim()])))
addEventListener('message', event => event.waitUntil(cacheWholeSite(message => event.source.postMessage(message))))
addEventListener('fetch', event => {
  if (event.request.method === 'GET' && event.request.url.startsWith(registration.scope)) {
    event.respondWith(respond(event))
  }
})
