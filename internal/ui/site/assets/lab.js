'use strict'

// Playground is a live cluster: the stage shows what the commands in the terminal beside it do.
class Playground {
  // The constructor fills an element. engine and request are those of ConsolePanel. onLink is called with the link to
  // the present moment whenever that changes; it is optional.
  constructor(host, engine, request, onLink = () => {}) {
    this.host = host
    this.firstRequest = request
    this.beforeRestart = () => {} // called before a button replaces the session
    this.view = 'prompt'
    this.stage = null
    this.shown = null // the virtual time and the step IDs of the session's last scene; null before the first

    this.console = new ConsolePanel(engine, request, {
      open: () => this.handleOpen(),
      state: state => onLink(state.link),
      journal: state => onLink(state.link),
      view: view => this.handleView(view),
      scene: scene => this.showScene(scene),
      file: file => this.console.offerDownload(file),
    })
    this.viewButton = this.createTool('Cockpit', () => this.console.send({view: this.view === 'prompt' ? 'cockpit' : 'prompt'}))
    this.promptTools = [
      this.createTool('Wait 1 min', () => this.console.run('wait 1m')),
      this.createTool('Wait 5 min', () => this.console.run('wait 5m')),
      this.createTool('Undo', () => this.console.run('undo')),
    ]
    this.console.toolbar.append(...this.promptTools, this.viewButton, this.createTool('Reset', () => this.reset()))
    this.undockButton = createButton('Hide', () => this.setDocked(false))
    this.undockButton.hidden = true
    this.console.bar.append(this.undockButton)
    this.stageHost = site.element('div')
    const help = site.element('p', 'lab-help', 'Click a machine to pull its plug or to put it back. Then let time pass.')
    this.stagePanel = site.element('div', 'lab-stage', help, this.stageHost)
    this.stagePanel.hidden = true
    host.replaceChildren(site.element('div', 'lab-layout', this.stagePanel, this.console.element))
  }

  createTool(label, action) {
    return createButton(label, () => {
      action()
      this.console.focus()
    })
  }

  // open starts another session. The Reset button returns to its beginning.
  open(request) {
    this.firstRequest = request
    this.console.open(request)
  }

  reset() {
    this.beforeRestart()
    this.open(this.firstRequest)
  }

  // runDocked types a command in the cluster that a link opens. The terminal stays at the bottom of the window, so that the
  // reader keeps their place in the page.
  runDocked(link, command) {
    if (link !== this.firstRequest.link) {
      this.beforeRestart()
      this.open({link})
    }
    this.setDocked(true)
    this.console.run(command)
    this.console.focus()
  }

  setDocked(isDocked) {
    this.console.element.classList.toggle('docked', isDocked)
    this.undockButton.hidden = !isDocked
  }

  handleOpen() {
    this.shown = null
    this.stage?.pause()
    this.stagePanel.hidden = true
  }

  handleView(view) {
    const isCockpit = view === 'cockpit'
    this.view = view
    this.host.classList.toggle('shows-cockpit', isCockpit)
    this.viewButton.textContent = isCockpit ? 'Prompt and stage' : 'Cockpit'
    for (const tool of this.promptTools) {
      tool.hidden = isCockpit
    }
  }

  // showScene plays what has happened since the last scene, and then shows the cluster as it is now.
  async showScene(scene) {
    const before = this.shown
    const now = scene.length
    this.shown = {seconds: now, stepIDs: new Set(scene.steps.map(step => step.id))}
    await loadStage()
    this.loadScene(scene)
    const isNew = step => !step.aside && !before.stepIDs.has(step.id) && step.still.to >= before.seconds
    const mayMove = !matchMedia('(prefers-reduced-motion: reduce)').matches
    const first = mayMove && now > before?.seconds ? scene.steps.findIndex(isNew) : -1
    const wasInterrupted = first >= 0 && !await this.stage.playSteps(first, scene.steps.length - 1)
    if (!wasInterrupted) {
      this.stage.idle(now)
    }
  }

  // loadScene puts a scene on the stage. A machine that has the focus keeps it.
  loadScene(scene) {
    this.stagePanel.hidden = false
    if (!this.stage) {
      const onMachineClick = machine => this.console.send({plug: machine})
      this.stage = createStage(this.stageHost, scene, {stepList: false, lensSwitch: true, autoplay: false, onMachineClick})
      return
    }
    const focused = this.stageHost.querySelector('[data-machine]:focus')?.dataset.machine
    this.stage.load(scene)
    if (focused) {
      this.stageHost.querySelector(`[data-machine="${CSS.escape(focused)}"]`)?.focus({preventScroll: true})
    }
  }
}

// engineOf returns the folder and size of the engine that an element names.
function engineOf(element) {
  return {folder: element.dataset.engine, megabytes: element.dataset.size}
}

// linkInAddress returns the moment that the page's address names after its #, or '' if it names none.
function linkInAddress() {
  const fragment = location.hash.slice(1)
  if (document.getElementById(fragment)) {
    return ''
  }
  try {
    return decodeURIComponent(fragment)
  } catch {
    return fragment // It was written by hand, and has a percent sign as in loss=5%.
  }
}

// linkWithoutCommands returns the link to a session's scenario with its settings. A link without commands is returned as it is.
function linkWithoutCommands(link) {
  const settings = link.includes('?') ? link.slice(link.indexOf('?') + 1).split('&') : []
  const kept = settings.filter(setting => !setting.startsWith('do='))
  if (kept.length === settings.length) {
    return link
  }
  return link.split(/[@?]/)[0] + (kept.length > 0 ? `?${kept.join('&')}` : '')
}

// addRunButtons puts a button after each command of a chapter's transcripts. A transcript belongs to the cluster of the
// last link to "ksim shell" before it.
function addRunButtons(playground, firstLink) {
  let link = firstLink
  for (const element of document.querySelectorAll('.document .prose :is(a[href^="#"], pre > code)')) {
    if (element.tagName === 'CODE') {
      addRunButtonsToTranscript(element, playground, link)
    } else if (element.textContent.startsWith('ksim shell')) {
      link = decodeURIComponent(element.hash.slice(1))
    }
  }
}

function addRunButtonsToTranscript(code, playground, link) {
  const promptAndCommand = /^\d[\d:.]* root@\S+# (.+(?:\n> .*)*)$/gm
  const text = code.textContent
  const parts = []
  let copied = 0
  for (const match of text.matchAll(promptAndCommand)) {
    const command = match[1].replaceAll('\n> ', '\n')
    const button = createButton('Run', () => {
      playground.runDocked(link, command)
      button.scrollIntoView({block: 'nearest'}) // The terminal may now cover it.
    }, 'run-command')
    button.setAttribute('aria-label', `Run ${command}`)
    const end = match.index + match[0].length
    parts.push(text.slice(copied, end), button)
    copied = end
  }
  code.replaceChildren(...parts, text.slice(copied))
}

// setUpScenarioPlayground fills the playground of a page about one scenario, and connects the form with its parameters.
// The tab keeps the present moment for a reload.
function setUpScenarioPlayground(host) {
  const {scenario, duration} = host.dataset
  const request = {link: scenario, files: JSON.parse(host.dataset.files ?? '{}')}
  const storageKey = `ksim playground ${location.pathname}`
  const playground = new Playground(host, engineOf(host), request, link => writeTabStorage(storageKey, link))
  playground.console.continueFrom(readTabStorage(storageKey) ?? scenario)
  const form = document.querySelector('form.again')
  form?.addEventListener('submit', event => {
    event.preventDefault()
    const [name, settings] = scenario.split('?')
    const values = [...new FormData(form)].map(([key, value]) => `${key}=${value.replace(/[%&]/g, encodeURIComponent)}`)
    playground.open({...request, link: `${name}@${duration}?${[settings ?? [], values].flat().join('&')}`})
  })
}

// setUpLinkedPlayground fills the playground of any other page. The page's address always leads to its present moment.
function setUpLinkedPlayground(host) {
  // Each entry of the browser's history remembers where its session began. A link from elsewhere begins without its commands.
  const keepInAddress = link => history.replaceState({...history.state, start: playground.firstRequest.link}, '', `#${encodeURI(link)}`)
  const startOf = link => ({link: history.state?.start ?? linkWithoutCommands(link)})
  const firstLink = linkInAddress() || host.dataset.first
  const playground = new Playground(host, engineOf(host), {link: firstLink}, keepInAddress)
  playground.firstRequest = startOf(firstLink)
  playground.beforeRestart = () => {
    if (linkInAddress().includes('do=')) { // The address is the session's only copy, so let Back return to it.
      history.pushState(history.state, '')
    }
  }
  addEventListener('hashchange', () => {
    const link = linkInAddress()
    if (link) {
      const start = startOf(link)
      playground.open({link})
      playground.firstRequest = start
      host.scrollIntoView({block: 'nearest'})
    }
  })
  addRunButtons(playground, host.dataset.first)
}

for (const host of document.querySelectorAll('.lab[data-scenario]')) {
  setUpScenarioPlayground(host)
}
for (const host of document.querySelectorAll('.lab[data-first]')) {
  setUpLinkedPlayground(host)
}
