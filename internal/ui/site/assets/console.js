'use strict'

// The panel in which a page runs ksim: a terminal, and an editor that covers it while a file is open. The engine, the
// terminal emulator and the editor are each loaded when they are first needed.

const ASSETS_FOLDER = new URL('.', document.currentScript.src).href

function createButton(label, onClick, className) {
  const button = site.element('button', className, label)
  button.type = 'button'
  button.addEventListener('click', onClick)
  return button
}

function createDownloadLink(name, text) {
  const link = site.element('a', '', name)
  link.href = URL.createObjectURL(new Blob([text], {type: 'application/yaml'}))
  link.download = name
  return link
}

// createText returns an element with Markdown in which only code is marked up.
function createText(tag, markdown) {
  const parts = markdown.split('`').map((text, index) => index % 2 === 1 ? site.element('code', '', text) : text)
  return site.element(tag, '', ...parts)
}

// createBlocks returns the paragraphs and lists of Markdown.
function createBlocks(markdown) {
  return markdown.split(/\n\n+/).map(block => {
    if (!block.startsWith('- ')) {
      return createText('p', block)
    }
    return site.element('ul', '', ...block.slice(2).split('\n- ').map(item => createText('li', item)))
  })
}

// randomSeed returns a seed for an incident or an exam that is short enough to pass on.
function randomSeed() {
  return 1 + Math.floor(Math.random() * 999999)
}

const assetLoads = new Map() // a promise for each asset that has been asked for

// loadAsset loads a script or style sheet of the site, unless it has done so before.
function loadAsset(name) {
  if (!assetLoads.has(name)) {
    const load = name.endsWith('.css') ? loadStyleSheet : site.loadScript
    assetLoads.set(name, load(ASSETS_FOLDER + name).catch(error => {
      assetLoads.delete(name)
      throw error
    }))
  }
  return assetLoads.get(name)
}

function loadStyleSheet(url) {
  return new Promise((resolve, reject) => {
    const link = site.element('link')
    link.rel = 'stylesheet'
    link.href = url
    link.addEventListener('load', resolve)
    link.addEventListener('error', () => reject(new Error(`${url} could not be loaded.`)))
    document.head.append(link)
  })
}

// loadStage makes createStage available in a page that has not loaded it itself.
async function loadStage() {
  if (typeof createStage === 'undefined') {
    await Promise.all([loadAsset('stage.css'), loadAsset('stage.js')])
  }
}

// readTabStorage returns what this tab has stored under a key, or null.
function readTabStorage(key) {
  try {
    return sessionStorage.getItem(key)
  } catch {
    return null // The browser allows no storage.
  }
}

function writeTabStorage(key, value) {
  try {
    sessionStorage.setItem(key, value)
  } catch {
    // The browser allows no storage, so a reload starts anew.
  }
}

// ConsolePanel shows the sessions of one engine, one at a time.
class ConsolePanel {
  static HISTORY_KEY = 'ksim history'

  // The constructor builds the panel. Add its element to the page.
  //
  // engine has the engine's folder and its size in megabytes. request is the OpenRequest that the start button sends.
  // handlers get the engine's replies after the panel itself, and open is called whenever a session is asked for.
  constructor(engine, request, handlers) {
    this.engineFolder = engine.folder
    this.request = request
    this.handlers = handlers
    this.terminal = null
    this.editor = null
    this.send = null // sends a request to the engine; null until that is loading
    this.isLoading = false
    this.isReady = false // the engine accepts requests
    this.waitingCommands = [] // commands to type as soon as it does
    this.afterNextCommand = null // called when the next command has ended or the engine has failed

    this.startButton = createButton('Start the terminal', () => this.open(this.request), 'primary')
    this.status = site.element('p', 'console-status', `This loads ksim (${engine.megabytes} MB) and runs it in this page.`)
    this.status.setAttribute('role', 'status')
    this.cover = site.element('div', 'console-cover', this.startButton, this.status)
    this.screen = site.element('div', 'console-screen')
    this.toolbar = site.element('div', 'console-tools')
    this.toolbar.hidden = true
    this.touchControls = this.createTouchControls()
    this.touchControls.hidden = true
    this.bar = site.element('div', 'panel-bar', site.element('span', 'panel-title', 'Terminal'), this.toolbar)
    const screenArea = site.element('div', 'console-window', this.screen, this.cover)
    this.body = site.element('div', 'console-body', this.bar, screenArea, this.touchControls)
    this.panel = site.element('div', 'console-panel', this.body)
    const help = site.element('p', 'console-help',
      'At the prompt, Tab completes, Ctrl-C interrupts, ↑ and Ctrl-R recall commands. To leave the terminal, press Esc and then Tab.')
    help.id = 'console-help'
    this.downloads = site.element('ul', 'console-downloads')
    this.element = site.element('div', 'console', this.panel, help, this.downloads)
  }

  // createTouchControls returns a text field and the keys that the keyboard of a phone lacks.
  createTouchControls() {
    const field = site.element('input')
    field.setAttribute('aria-label', 'Command')
    field.setAttribute('autocapitalize', 'off')
    field.setAttribute('autocorrect', 'off')
    field.autocomplete = 'off'
    field.enterKeyHint = 'send'
    field.placeholder = 'Type here'
    field.spellcheck = false
    const press = key => {
      this.send({keys: field.value})
      this.send({keys: key})
      field.value = ''
      this.terminal.scrollToBottom()
    }
    field.addEventListener('paste', event => {
      const text = event.clipboardData.getData('text')
      if (/[\r\n]/.test(text)) { // The field would join the lines.
        event.preventDefault()
        this.terminal.paste(field.value.slice(0, field.selectionStart) + text + field.value.slice(field.selectionEnd))
        field.value = ''
      }
    })
    const form = site.element('form', 'console-touch', field, site.element('button', 'primary', 'Enter'))
    form.addEventListener('submit', event => {
      event.preventDefault()
      press('\r')
    })
    const keys = {'Tab': '\t', 'Ctrl-C': '\x03', 'Ctrl-D': '\x04', 'Esc': '\x1b', 'Up': '\x1b[A', 'Down': '\x1b[B'}
    const buttons = Object.entries(keys).map(([label, key]) => createButton(label, () => press(key)))
    form.append(site.element('div', 'console-keys', ...buttons))
    form.addEventListener('mousedown', event => {
      if (event.target !== field) {
        event.preventDefault() // The field keeps the focus, and so the keyboard stays open.
      }
    })
    return form
  }

  // open starts a session, and loads the engine if necessary.
  async open(request) {
    this.request = request
    this.editor?.close()
    this.startButton.hidden = true
    this.downloads.replaceChildren()
    this.handlers.open?.()
    if (this.isReady) {
      this.sendOpenRequest()
    } else if (!this.isLoading) {
      await this.load()
    }
  }

  // run types a command on the user's behalf.
  run(command) {
    if (this.askToCloseEditor()) {
      return
    }
    if (this.isReady) {
      this.send({command})
      this.terminal.scrollToBottom()
      return
    }
    this.waitingCommands.push(command)
    this.open(this.request)
  }

  // askToCloseEditor reports whether the editor is open. If so, the editor asks the user to close it.
  askToCloseEditor() {
    this.editor?.askToClose()
    return this.editor !== null
  }

  // closeEditor closes the editor, if it is open, and resolves once the engine has applied the text that was last saved.
  async closeEditor() {
    const editor = this.editor
    editor?.close()
    if (editor?.hasSavedChanges) {
      await new Promise(resolve => this.afterNextCommand = resolve)
    }
  }

  // focus lets the user type, without opening the keyboard of a phone.
  focus() {
    if (!this.editor && !this.touchControls.checkVisibility()) {
      this.terminal?.focus()
    }
  }

  async load() {
    this.isLoading = true
    this.showStatus(describeEngineProgress(0))
    try {
      await Promise.all(['bundles/xterm.css', 'bundles/xterm.js', 'terminal.js'].map(loadAsset))
      this.send = startEngine(this.engineFolder, this.replyHandlers())
    } catch (error) {
      this.handleCrash(error.message)
    }
  }

  // replyHandlers returns the handlers of the panel, each followed by the page's.
  replyHandlers() {
    const own = {
      progress: fraction => this.showStatus(describeEngineProgress(fraction)),
      ready: () => this.handleReady(),
      status: text => this.showStatus(text),
      output: text => this.terminal.write(text),
      state: state => this.handleState(state),
      journal: state => this.continueFrom(state.link),
      history: lines => writeTabStorage(ConsolePanel.HISTORY_KEY, JSON.stringify(lines)),
      edit: file => this.edit(file),
      clipboard: text => navigator.clipboard?.writeText(text),
      error: message => this.showFailure(message),
      crash: message => this.handleCrash(message),
    }
    const all = {...this.handlers}
    for (const [name, handle] of Object.entries(own)) {
      all[name] = value => {
        handle(value)
        this.handlers[name]?.(value)
      }
    }
    return all
  }

  handleReady() {
    this.isReady = true
    this.touchControls.hidden = false
    this.terminal ??= createTerminal(this.screen, {
      onKeys: keys => this.isReady && this.send({keys}),
      onResize: size => this.isReady && this.send({size}),
      descriptionID: 'console-help',
    })
    this.sendOpenRequest()
    for (const command of this.waitingCommands.splice(0)) {
      this.send({command})
    }
  }

  sendOpenRequest() {
    this.showStatus('Starting the cluster…')
    this.send({size: {columns: this.terminal.cols, rows: this.terminal.rows}})
    this.send({open: {...this.request, history: JSON.parse(readTabStorage(ConsolePanel.HISTORY_KEY))}})
  }

  // continueFrom makes the start button open a link, for example after a failure.
  continueFrom(link) {
    this.request = {...this.request, link}
  }

  handleState(state) {
    this.afterNextCommand?.()
    this.continueFrom(state.link)
    if (!this.cover.hidden) {
      this.cover.hidden = true
      this.toolbar.hidden = false
      this.screen.inert = false
      this.focus()
    }
  }

  handleCrash(message) {
    this.isLoading = false
    this.isReady = false
    this.touchControls.hidden = true
    this.showFailure(message)
  }

  showStatus(text) {
    this.cover.hidden = false
    this.toolbar.hidden = true
    this.screen.inert = true
    if (this.status.textContent !== text) {
      this.status.textContent = text
    }
  }

  showFailure(message) {
    this.afterNextCommand?.()
    this.showStatus(message)
    this.startButton.textContent = 'Try again'
    this.startButton.hidden = false
  }

  // edit shows the editor until the user closes it, and then sends the engine the result.
  async edit(file) {
    const finish = text => {
      this.editor = null
      this.body.inert = false
      this.send({edited: text})
      this.focus()
    }
    this.body.inert = true
    try {
      await loadAsset('bundles/codemirror.js')
      await loadAsset('editor.js')
    } catch (error) {
      this.terminal.writeln(error.message)
      finish(file.text)
      return
    }
    this.editor = new Editor(this.panel, file, finish)
  }

  // offerDownload adds a link to a file that the engine has written, unless it is one of the scenario's own.
  offerDownload({name, text}) {
    const ownFiles = Object.values(this.request.files ?? {})
    if (ownFiles.includes(text)) {
      return
    }
    const others = [...this.downloads.children].filter(item => item.querySelector('a').download !== name)
    this.downloads.replaceChildren(...others, site.element('li', '', 'Download ', createDownloadLink(name, text)))
  }
}
