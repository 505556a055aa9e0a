// The service worker caches the files that were visited, and all files after the message "keep". The generator defines
// `version`, which changes with the site's content, and `files` above this comment.

async function deleteOlderCaches() {
  for (const name of await caches.keys()) {
    if (name !== version) {
      await caches.delete(name)
    }
  }
  await clients.claim()
}

// fetchThroughCache returns a file from the cache, after downloading it if it is not there yet.
async function fetchThroughCache(address) {
  const url = new URL(address, location)
  if (url.pathname.endsWith('/')) {
    url.pathname += 'index.html'
  }
  url.search = ''
  url.hash = ''
  const cache = await caches.open(version)
  const cached = await cache.match(url)
  if (cached) {
    return cached
  }
  const response = await fetch(url)
  if (response.ok) {
    await cache.put(url, response.clone())
  }
  return response
}

// cacheWholeSite downloads every file that pages use, and reports its progress to a page.
async function cacheWholeSite(page) {
  const needed = files.filter(file => !file.startsWith('cards/')) // Only other sites show the preview images.
  let done = 0
  try {
    for (const file of needed) {
      await fetchThroughCache(file)
      done++
      if (done % 20 === 0) {
        page.postMessage(`${done} of ${needed.length} files`)
      }
    }
    page.postMessage('The whole site is kept.')
  } catch {
    page.postMessage(`The download stopped after ${done} of ${needed.length} files. Press again to go on.`)
  }
}

addEventListener('install', () => skipWaiting())
addEventListener('activate', event => event.waitUntil(deleteOlderCaches()))
addEventListener('message', event => event.waitUntil(cacheWholeSite(event.source)))
addEventListener('fetch', event => {
  if (event.request.method === 'GET' && event.request.url.startsWith(location.origin)) {
    event.respondWith(fetchThroughCache(event.request.url))
  }
})
