'use strict'

// Lets every page be embedded in another one (?embed), and keeps it available offline.
{
  // setUpEmbedding hides the site's header and footer, also on the pages that links lead to, and reports the page's height.
  function setUpEmbedding() {
    document.documentElement.classList.add('embedded')
    for (const link of document.querySelectorAll('a[href*="index.html"]')) {
      link.search = '?embed'
    }
    const reportHeight = () => site.notifyParent({ksim: 'height', height: document.documentElement.scrollHeight})
    new ResizeObserver(reportHeight).observe(document.body)
  }

  // setUpOfflineUse starts the service worker, and connects it to the button that caches the whole site.
  async function setUpOfflineUse(workerURL) {
    try {
      await navigator.serviceWorker.register(workerURL)
    } catch {
      return // The browser allows no service worker here. Pages work without one, but need a network.
    }
    const offer = document.getElementById('keep-offline')
    if (!offer) {
      return
    }
    offer.hidden = false
    offer.querySelector('button').addEventListener('click', async () => {
      const registration = await navigator.serviceWorker.ready
      registration.active.postMessage('keep')
    })
    navigator.serviceWorker.addEventListener('message', event => {
      offer.querySelector('[role=status]').textContent = event.data
    })
  }

  if (site.isEmbedded) {
    setUpEmbedding()
  }
  const workerURL = document.currentScript.dataset.serviceWorker
  if (workerURL && navigator.serviceWorker && location.protocol.startsWith('http')) {
    setUpOfflineUse(workerURL)
  }
}
