// The service worker caches the files that were visited, and all files after the message "keep". The generator defines
// `version`, which changes with the site's content, and `files` above this comment.

// All sites on one host share the browser's caches, so the name of a cache begins with the address of its site.
const CACHE_PREFIX = `ksim ${registration.scope} `
const CACHE_NAME = CACHE_PREFIX + version

// With this option, the browser asks the server whether its own copy of a file is current. A copy from an older version of
// the site would otherwise stay in the new cache.
const REVALIDATE = {cache: 'no-cache'}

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

// respond answers a request from the cache, or else from the network. A page neither waits for its files to be cached nor
// fails if they cannot be.
async function respond(event) {
  const cached = await findInCache(event.request.url)
  if (cached) {
    return cached
  }
  const response = await fetch(event.request, REVALIDATE)
  if (response.status === 200) {
    event.waitUntil(storeInCache(event.request.url, response.clone()).catch(error => console.warn(error)))
  }
  return response
}

// cacheFile downloads a file into the cache, unless it is already there. It throws if the file is not there afterwards.
async function cacheFile(file) {
  if (await findInCache(file)) {
    return
  }
  const response = await fetch(file, REVALIDATE)
  if (!response.ok) {
    throw new Error(`the server answered with status ${response.status}`)
  }
  await storeInCache(file, response)
}

// cacheWholeSite downloads every file that pages use, and reports its progress to a page.
async function cacheWholeSite(page) {
  const needed = files.filter(file => !file.startsWith('cards/')) // Only other sites show the preview images.
  for (const [done, file] of needed.entries()) {
    if (done % 20 === 0) {
      page.postMessage(`${done} of ${needed.length} files`)
    }
    try {
      await cacheFile(file)
    } catch (error) {
      const reason = error.name === 'QuotaExceededError' ? 'the browser has no room for it' : error.message
      page.postMessage(`The download stopped after ${done} of ${needed.length} files (${file}: ${reason}). Press again to go on.`)
      return
    }
  }
  page.postMessage('The whole site is kept.')
}

addEventListener('install', () => skipWaiting())
addEventListener('activate', event => event.waitUntil(Promise.all([deleteOlderCaches(), clients.claim()])))
addEventListener('message', event => event.waitUntil(cacheWholeSite(event.source)))
addEventListener('fetch', event => {
  if (event.request.method === 'GET' && event.request.url.startsWith(registration.scope)) {
    event.respondWith(respond(event))
  }
})
