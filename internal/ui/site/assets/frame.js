'use strict'
// What all pages have: they fit into another page (?embed), and stay when there is no network.

const embedded = new URLSearchParams(location.search).has('embed') && parent !== window

// tellParent tells the page around this one. It is a convenience: anybody could say the same, so it is no mark.
const tellParent = what => { if (embedded) parent.postMessage(what, '*') }

if (embedded) {
  document.documentElement.classList.add('embedded')
  for (const link of document.querySelectorAll('a[href$="index.html"]')) link.search = '?embed'
  new ResizeObserver(() => tellParent({ksim: 'height', height: document.documentElement.scrollHeight})).observe(document.body)
}

// done has what a reader has got right in lessons and drills, and out of how many. mark adds to it.
let done = {}
try { done = JSON.parse(localStorage.getItem('ksim') ?? '{}') } catch { /* a private window */ }
const mark = (name, score, of) => {
  done[name] = [score, of]
  try { localStorage.setItem('ksim', JSON.stringify(done)) } catch { /* it keeps nothing */ }
}

const {offline} = document.currentScript.dataset
if (offline && navigator.serviceWorker && location.protocol.startsWith('http')) {
  navigator.serviceWorker.register(offline).catch(() => {}) // without it, pages need a network
  const keep = document.getElementById('keep')
  keep?.removeAttribute('hidden')
  keep?.querySelector('button').addEventListener('click', async () => (await navigator.serviceWorker.ready).active.postMessage('keep'))
  navigator.serviceWorker.addEventListener('message', ({data}) => { keep.querySelector('[role]').textContent = data })
}
