'use strict'

// OwnCluster shows what the visitor's own cluster loses with a zone, a control plane node or a worker. The file with its
// objects is read in the browser and sent nowhere.
class OwnCluster {
  constructor(host) {
    this.engine = engineOf(host)
    this.send = null // sends a request to the engine; null until a file is chosen
    this.isReady = false
    this.text = '' // the content of the file
    this.outcomes = new Map() // the simulated failures, by what fails
    this.queue = [] // the failures that are still to be simulated; the first one is being simulated
    this.fileNumber = 0 // counts the files that were chosen
    this.awaitedReplies = [] // for each request that has no reply yet, the number of the file that it is about
    this.chosen = '' // the failure whose details are shown
    this.playground = null

    this.status = site.element('p', 'facts')
    this.status.setAttribute('role', 'status')
    this.choices = site.element('ul', 'own-failures')
    this.omissions = site.element('div')
    this.details = site.element('div', 'own-details')
    this.playgroundHost = site.element('div', 'lab')
    this.playgroundHost.hidden = true
    host.append(this.status, this.choices, this.omissions, this.details, this.playgroundHost)

    const input = host.querySelector('input')
    input.addEventListener('change', () => this.read(input.files))
    addEventListener('dragover', event => event.preventDefault())
    addEventListener('drop', event => {
      event.preventDefault()
      this.read(event.dataTransfer.files)
    })
  }

  async read(files) {
    if (files.length === 0) {
      return
    }
    const fileNumber = ++this.fileNumber
    this.text = ''
    this.outcomes.clear()
    this.playgroundHost.hidden = true
    for (const element of [this.choices, this.omissions, this.details]) {
      element.replaceChildren()
    }
    if (files.length > 1) {
      this.status.textContent = `These are ${files.length} files. Save all objects in one file, as the command above does.`
      return
    }
    const file = files[0]
    const text = await file.text()
    if (fileNumber !== this.fileNumber) {
      return
    }
    if (text.trim() === '') {
      this.status.textContent = `${file.name} is empty. Did kubectl print an error?`
      return
    }
    this.text = text
    if (this.isReady) {
      this.status.textContent = `Reading ${file.name}…`
      this.request({cluster: this.text})
    } else if (!this.send) {
      this.loadEngine()
    }
  }

  // request sends a request about the current file. The engine answers each one with exactly one reply, in order.
  request(message) {
    this.awaitedReplies.push(this.fileNumber)
    this.send(message)
  }

  // unlessOutdated returns a handler for replies that ignores those about an earlier file.
  unlessOutdated(handle) {
    return reply => {
      if ((this.awaitedReplies.shift() ?? this.fileNumber) === this.fileNumber) {
        handle(reply)
      }
    }
  }

  loadEngine() {
    const showStatus = text => {
      this.status.textContent = text
    }
    const handleCrash = message => {
      this.send = null
      this.isReady = false
      this.awaitedReplies = []
      showStatus(message)
    }
    try {
      this.send = startEngine(this.engine.folder, {
        progress: fraction => this.text !== '' && showStatus(describeEngineProgress(fraction)),
        ready: () => {
          this.isReady = true
          if (this.text !== '') {
            this.request({cluster: this.text})
          }
        },
        cluster: this.unlessOutdated(summary => this.showCluster(summary)),
        case: this.unlessOutdated(outcome => this.addOutcome(outcome)),
        error: this.unlessOutdated(showStatus),
        crash: handleCrash,
      })
    } catch (error) {
      handleCrash(error.message)
    }
  }

  showCluster({nodes, pods, losses, notModelled}) {
    this.status.textContent = `${formatCount(nodes, 'node')}, ${formatCount(pods, 'pod')}. Choose what is lost.`
    for (const failure of losses) {
      const button = createButton(site.element('b', '', failure), () => this.choose(failure))
      button.value = failure
      button.append(site.element('small', '', '…'))
      this.choices.append(site.element('li', '', button))
    }
    if (notModelled?.length) {
      const summary = site.element('summary', '', 'What ksim leaves out of this cluster')
      this.omissions.append(site.element('details', '', summary, ...notModelled.map(text => site.element('p', '', text))))
    }
    this.queue = losses
    this.choose(losses[0])
    this.simulateNext()
  }

  simulateNext() {
    if (this.queue.length > 0) {
      this.request({lose: this.queue[0]})
    }
  }

  addOutcome(outcome) {
    const failure = this.queue.shift()
    this.outcomes.set(failure, outcome)
    this.choices.querySelector(`[value="${CSS.escape(failure)}"] small`).textContent = summarizeOutcome(outcome)
    if (failure === this.chosen) {
      this.showDetails()
    }
    this.simulateNext()
  }

  // choose shows the details of a failure. If it has not been simulated yet, it is next.
  choose(failure) {
    this.chosen = failure
    this.playgroundHost.hidden = true
    const position = this.queue.indexOf(failure)
    if (position > 1) {
      this.queue.splice(position, 1)
      this.queue.splice(1, 0, failure)
    }
    for (const button of this.choices.querySelectorAll('button')) {
      button.setAttribute('aria-pressed', button.value === failure)
    }
    this.showDetails()
  }

  showDetails() {
    const outcome = this.outcomes.get(this.chosen)
    if (!outcome) {
      this.details.replaceChildren(site.element('p', '', `Switching off ${this.chosen} in a copy of your cluster…`))
      return
    }
    this.details.replaceChildren(site.element('h3', '', `Without ${this.chosen}: ${summarizeOutcome(outcome)}`))
    if (outcome.workloads.length > 0) {
      this.details.append(createWorkloadTable(outcome.workloads))
    }
    for (const {name, why} of outcome.notExamined) {
      this.details.append(site.element('p', '', `Not examined: ${name}: ${why}`))
    }
    this.details.append(createButton('Watch it happen', () => this.watch()))
  }

  // watch opens the cluster ten seconds after the chosen failure, which happens at 1:00.
  watch() {
    const request = {link: `cluster.yaml@1:10?lose=${this.chosen}`, files: {'cluster.yaml': this.text}}
    this.playgroundHost.hidden = false
    this.playground ??= new Playground(this.playgroundHost, this.engine, request)
    this.playground.open(request)
    this.playgroundHost.scrollIntoView({block: 'nearest'})
  }
}

function formatCount(count, noun) {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

function formatMinutesAndSeconds(seconds) {
  const whole = Math.floor(seconds)
  return `${Math.floor(whole / 60)}:${String(whole % 60).padStart(2, '0')}`
}

// summarizeOutcome says in a few words what a failure does.
function summarizeOutcome(outcome) {
  return `${outcome.api > 0 ? 'the API is down, ' : ''}${summarizeWorkloads(outcome)}`
}

function summarizeWorkloads({workloads, examinedCount, notExamined}) {
  if (examinedCount === 0) {
    return notExamined.length > 0 ? 'no workload could be examined' : 'the file has no running workload'
  }
  if (workloads.length === 0) {
    return notExamined.length > 0 ? 'no examined workload loses a pod' : 'no workload loses a pod'
  }
  const down = workloads.filter(workload => workload.down).length
  const incomplete = workloads.filter(workload => !workload.recovers).length
  const effect = down > 0
    ? `${formatCount(down, 'workload')} down`
    : `${formatCount(workloads.length, 'workload')} with fewer pods`
  return incomplete > 0 ? `${effect}, ${incomplete} not recovered after 10 minutes` : effect
}

function createWorkloadTable(workloads) {
  const headings = ['workload', 'fewest pods', 'down for', 'all back after', 'why']
  const head = site.element('thead', '', site.element('tr', '', ...headings.map(text => site.element('th', '', text))))
  const body = site.element('tbody', '', ...workloads.map(createWorkloadRow))
  const wrapper = site.element('div', 'wide', site.element('table', 'own-workloads', head, body))
  wrapper.tabIndex = 0
  return wrapper
}

function createWorkloadRow(workload) {
  // The scheduler's reason ends with what else it has tried.
  const whyMissing = workload.notRescheduled[0]?.why.split(/ no new claims| preemption:/)[0]
  const whyDown = workload.needs.length > 0 ? `it needs ${workload.needs.join(' and ')}` : ''
  const reason = [whyDown, whyMissing, workload.sideEffect].filter(Boolean).join('; ')
  const downtime = `${workload.stillDown ? 'at least ' : ''}${formatMinutesAndSeconds(workload.down)}`
  return site.element('tr', '',
    site.element('th', '', workload.name),
    site.element('td', '', `${workload.lowest} of ${workload.wanted}`),
    site.element('td', workload.down ? 'missed' : '', workload.down ? downtime : 'never'),
    site.element('td', '', workload.recovers ? formatMinutesAndSeconds(Math.max(workload.below, workload.down)) : 'not in 10:00'),
    site.element('td', '', reason))
}

for (const host of document.querySelectorAll('#own')) {
  new OwnCluster(host)
}
