'use strict'

// site holds the helpers that the scripts of all pages share.
const site = (() => {
  const rootPath = new URL('..', document.currentScript.src).pathname
  const PROGRESS_KEY = storageKey('progress')
  const isEmbedded = new URLSearchParams(location.search).has('embed') && parent !== window

  // storageKey returns the key under which this site keeps something in localStorage, which all sites on one host share.
  function storageKey(name) {
    return `ksim ${name} at ${rootPath}`
  }

  // element returns a new element. Strings among the children become text, never markup.
  function element(tag, className, ...children) {
    const created = document.createElement(tag)
    if (className) {
      created.className = className
    }
    created.append(...children)
    return created
  }

  // loadScript runs the script at a URL. Unlike fetch, this also works in a page that was opened from a disk.
  function loadScript(url) {
    return new Promise((resolve, reject) => {
      const script = element('script')
      script.src = url
      script.addEventListener('load', () => resolve(script))
      script.addEventListener('error', () => reject(new Error(`${url} could not be loaded.`)))
      document.head.append(script)
    })
  }

  // loadData returns the value that a script in the site's folder "data" holds.
  async function loadData(url) {
    const script = await loadScript(url)
    script.remove()
    return script.payload
  }

  // notifyParent sends a message to the page that embeds this one. Anybody could send the same, so it proves nothing.
  function notifyParent(message) {
    if (isEmbedded) {
      parent.postMessage(message, '*')
    }
  }

  // readProgress returns the results that this browser has stored. Each is [score, maximum], under the name of a lesson
  // or under "drill NAME".
  function readProgress() {
    try {
      return JSON.parse(localStorage.getItem(PROGRESS_KEY)) ?? {}
    } catch {
      return {} // The browser allows no storage.
    }
  }

  function storeResult(key, score, maximum) {
    try {
      localStorage.setItem(PROGRESS_KEY, JSON.stringify({...readProgress(), [key]: [score, maximum]}))
    } catch {
      // The browser allows no storage. The course works without it, but does not show progress.
    }
    dispatchEvent(new Event('progresschange'))
  }

  // recordLessonScore notes that a lesson was finished, with how many right predictions out of how many.
  function recordLessonScore(name, right, questions) {
    storeResult(name, right, questions)
    notifyParent({ksim: 'progress', lesson: name, done: right, of: questions})
  }

  // recordDrillGrade notes the grade of a drill.
  function recordDrillGrade(name, score, max) {
    storeResult(`drill ${name}`, score, max)
    notifyParent({ksim: 'grade', score, max})
  }

  return {isEmbedded, storageKey, element, loadScript, loadData, notifyParent, readProgress, recordLessonScore, recordDrillGrade}
})()
