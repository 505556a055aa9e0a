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

  // announceNewVersion tells the reader that this page, which came from the cache, is out of date. It does not reload the page,
  // because that would interrupt a lesson or a drill.
  function announceNewVersion() {
    if (document.getElementById('new-version')) {
      return
    }
    const button = site.element('button', '', 'Load the new version')
    button.addEventListener('click', () => location.reload())
    const notice = site.element('p', 'new-version', 'This site has changed, and you are seeing an older copy. ', button)
    notice.id = 'new-version'
    notice.role = 'alert'
    document.querySelector('main').prepend(notice)
  }

  // setUpOfflineUse starts the service worker, and connects it to the button that caches the whole site.
  async function setUpOfflineUse(workerURL) {
    // The first worker of a site finds a page that came from the network. A worker of a site further up is another site's.
    if (navigator.serviceWorker.controller?.scriptURL === new URL(workerURL, location).href) {
      navigator.serviceWorker.addEventListener('controllerchange', announceNewVersion)
    }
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
