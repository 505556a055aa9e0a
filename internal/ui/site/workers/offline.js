
// The pages that were visited stay when there is no network; all of them after the message "keep". A new site has another
// version, and begins anew.

addEventListener('install', () => skipWaiting())
addEventListener('activate', event => event.waitUntil((async () => {
  for (const old of await caches.keys()) if (old !== version) await caches.delete(old)
  await clients.claim()
})()))

const get = async request => {
  const url = new URL(request.url ?? request, location)
  if (url.pathname.endsWith('/')) url.pathname += 'index.html'
  url.search = url.hash = ''
  const kept = await caches.open(version), there = await kept.match(url)
  if (there) return there
  const answer = await fetch(url)
  if (answer.ok) await kept.put(url, answer.clone())
  return answer
}
addEventListener('fetch', event => {
  if (event.request.method === 'GET' && event.request.url.startsWith(location.origin)) event.respondWith(get(event.request))
})

addEventListener('message', async ({source}) => {
  let done = 0
  try {
    for (const file of files) {
      await get(file)
      if (++done % 20 === 0) source.postMessage(`${done} of ${files.length} files`)
    }
    source.postMessage('The whole site is kept.')
  } catch {
    source.postMessage(`There was no answer after ${done} of ${files.length} files. Press again to go on.`)
  }
})
