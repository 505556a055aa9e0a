'use strict'
// ksim itself, run by a worker that is loaded when the reader asks for it. Nothing that it is given leaves the page.

// newEngine starts it. told has a function for each thing that it may say. It returns what asks it for something.
const newEngine = (folder, told) => {
  let worker
  try {
    worker = new Worker(`${folder}worker.js`)
  } catch {
    told.wrong('Browsers start no engine from a disk. Put this site on a web server, or run: ksim site --open')
    return () => {}
  }
  worker.addEventListener('message', ({data}) => {
    const all = JSON.parse(data)
    for (const what of Object.keys(all)) told[what]?.(all[what], all)
  })
  return asked => worker.postMessage(JSON.stringify(asked))
}

// loading says how much of the engine has come.
const loading = part => `Loading ksim: ${Math.round(100 * part)} %`
