'use strict'

// startEngine loads ksim from a folder of the site and runs it in a worker. Nothing that it is given leaves the page.
//
// It returns a function that sends a request. For each field of a reply, the handler with the field's name is called with
// its value. internal/ui/engine/messages.go describes both. The worker adds three replies: progress, the fraction of the
// engine that has arrived; file, the name and text of a file that the engine has written; and crash, why it has stopped.
function startEngine(folder, handlers) {
  if (location.protocol === 'file:') {
    throw new Error('Browsers cannot start ksim from a disk. Put this site on a web server, or run: ksim site --open')
  }
  const worker = new Worker(`${folder}worker.js`)
  worker.addEventListener('message', event => {
    for (const [name, value] of Object.entries(JSON.parse(event.data))) {
      handlers[name]?.(value)
    }
  })
  worker.addEventListener('error', () => handlers.crash('ksim could not be loaded.'))
  return request => worker.postMessage(JSON.stringify(request))
}

// describeEngineProgress says how much of the engine has arrived, in steps that a screen reader can keep up with.
function describeEngineProgress(fraction) {
  return `Loading ksim: ${10 * Math.floor(10 * fraction)}%`
}
