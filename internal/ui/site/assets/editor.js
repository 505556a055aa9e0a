'use strict'

// The editor that vi, vim, nano and kubectl edit open. bundles/codemirror.js must have been loaded.

// Editor shows one file, with the keys of Vim or of nano. As in those programs, the file changes only when it is saved.
class Editor {
  // editorsByView lets Vim's commands, which are defined once for the page, find the editor in which they were typed.
  static editorsByView = new WeakMap()

  // The constructor adds the editor to an element. onClose gets the text that was last saved.
  constructor(host, {program, name, text}, onClose) {
    this.name = name
    this.originalText = text
    this.savedText = text
    this.onClose = onClose
    this.question = null // the answers that nano is waiting for, by key
    this.cutLines = '' // what nano's Ctrl-K has cut
    this.lastKeyWasCut = false

    const isNano = program === 'nano'
    const keysHelp = isNano
      ? 'Ctrl-O saves, Ctrl-X exits, Ctrl-K cuts a line, Ctrl-U pastes it, Ctrl-F searches.'
      : 'i starts typing and Esc ends it. Then :wq saves and exits, and :q! exits without saving.'
    const help = site.element('p', 'editor-help', `${keysHelp} Shift-Tab leads to the buttons.`)
    help.id = 'editor-help'
    this.message = site.element('p', 'editor-message')
    this.message.setAttribute('role', 'status')
    const header = site.element('div', 'panel-bar',
      site.element('span', 'panel-title', `${program} ${name}`),
      createButton('Discard', () => this.close()),
      createButton('Save', () => this.saveAndClose(), 'primary'))
    const textArea = site.element('div', 'editor-text')
    this.element = site.element('div', 'editor', header, textArea, this.message, help)
    this.element.setAttribute('role', 'group')
    this.element.setAttribute('aria-label', 'Editor')
    host.append(this.element)

    const cm = codeMirrorBundle
    this.view = new cm.EditorView({
      parent: textArea,
      doc: text,
      extensions: [
        isNano ? this.nanoKeys() : cm.vim({status: true}),
        cm.keymap.of([{key: 'Tab', run: () => this.insertIndent()}, ...cm.defaultKeymap, ...cm.historyKeymap, ...cm.searchKeymap]),
        cm.EditorView.updateListener.of(update => update.docChanged && this.message.replaceChildren()),
        cm.history(),
        cm.search(),
        cm.lineNumbers(),
        cm.drawSelection(),
        cm.EditorView.contentAttributes.of({'aria-label': name, 'aria-describedby': help.id, 'tabindex': '0'}),
        /\.(ya?ml|conf)$|config$/.test(name) ? [cm.yaml(), cm.syntaxHighlighting(cm.classHighlighter)] : [],
      ],
    })
    Editor.editorsByView.set(this.view, this)
    // Vim's command line is a text field without a label.
    textArea.addEventListener('focusin', event => event.target.closest('.cm-vim-panel input')?.setAttribute('aria-label', 'Vim command'))
    if (!isNano && matchMedia('(pointer: coarse)').matches) {
      cm.Vim.handleKey(cm.getCM(this.view), 'i') // The keyboard of a phone is of little use in normal mode.
    }
    this.warnBeforeUnload = event => event.preventDefault()
    addEventListener('beforeunload', this.warnBeforeUnload)
    this.view.focus()
  }

  get isModified() {
    return this.view.state.doc.toString() !== this.savedText
  }

  get hasSavedChanges() {
    return this.savedText !== this.originalText
  }

  // askToClose answers a click on something that has to wait until the editor is closed.
  askToClose() {
    this.message.textContent = 'Save or discard this file first, and then click again.'
    this.view.focus()
  }

  save() {
    this.savedText = this.view.state.doc.toString()
    this.message.textContent = `"${this.name}" written. The change takes effect when you exit.`
  }

  saveAndClose() {
    this.save()
    this.close()
  }

  // close removes the editor. Changes since the last save are lost.
  close() {
    removeEventListener('beforeunload', this.warnBeforeUnload)
    // Vim still uses the view after the command that closes it.
    queueMicrotask(() => {
      this.view.destroy()
      this.element.remove()
      this.onClose(this.savedText)
    })
  }

  // insertIndent handles Tab. It inserts spaces, because YAML allows no tabs. In Vim's normal mode, Tab moves the focus.
  insertIndent() {
    const vimState = codeMirrorBundle.getCM(this.view)?.state.vim
    if (vimState && !vimState.insertMode) {
      return false
    }
    this.view.dispatch(this.view.state.replaceSelection('  '))
    return true
  }

  // quitVim handles :q, and :q! if force is set.
  quitVim(force) {
    if (this.isModified && !force) {
      this.message.textContent = 'E37: No write since last change (add ! to override)'
      return
    }
    this.close()
  }

  nanoKeys() {
    const cm = codeMirrorBundle
    return cm.Prec.highest(cm.EditorView.domEventHandlers({keydown: event => this.handleNanoKey(event)}))
  }

  // handleNanoKey reports whether it has handled the key.
  handleNanoKey(event) {
    if (['Control', 'Shift', 'Tab'].includes(event.key)) {
      return false
    }
    const key = (event.ctrlKey ? 'Ctrl-' : '') + event.key.toLowerCase()
    const continuesCut = this.lastKeyWasCut
    this.lastKeyWasCut = key === 'Ctrl-k'
    if (this.question) {
      this.answerQuestion(key)
      return true
    }
    const action = {
      'Ctrl-o': () => this.askForFileName(() => this.save()),
      'Ctrl-s': () => this.save(),
      'Ctrl-x': () => this.exitNano(),
      'Ctrl-k': () => this.cutLine(continuesCut),
      'Ctrl-u': () => this.view.dispatch(this.view.state.replaceSelection(this.cutLines)),
    }[key]
    action?.()
    return Boolean(action)
  }

  // ask shows one of nano's questions. answers has a function for each key that answers it, and may have one under
  // "text" for any key that would edit the answer.
  ask(text, answers) {
    const cancel = () => {
      this.message.textContent = 'Cancelled'
    }
    this.message.textContent = text
    this.question = {...answers, 'Ctrl-c': cancel, 'escape': cancel}
  }

  answerQuestion(key) {
    const editsText = key.length === 1 || key === 'backspace'
    const answer = this.question[key] ?? (editsText ? this.question.text : null)
    if (answer) {
      this.question = null
      answer()
    }
  }

  askForFileName(write) {
    this.ask(`File Name to Write: ${this.name} (Enter confirms, Ctrl-C cancels)`, {enter: write, text: () => this.refuseOtherName()})
  }

  // refuseOtherName swallows the rest of a file name that the user has begun to type, and saves nothing.
  refuseOtherName() {
    const refusal = `Not saved: here, nano writes only to ${this.name}. Exit, and copy the file with cp.`
    this.ask(`${refusal} (Enter goes back)`, {enter: () => this.message.replaceChildren(refusal)})
  }

  exitNano() {
    if (!this.isModified) {
      this.close()
      return
    }
    this.ask('Save modified buffer? (Y or N; Ctrl-C cancels)', {
      y: () => this.askForFileName(() => this.saveAndClose()),
      n: () => this.close(),
    })
  }

  // cutLine cuts the line with the cursor. Lines that are cut one after the other are pasted together.
  cutLine(continuesCut) {
    const {doc, selection} = this.view.state
    const line = doc.lineAt(selection.main.head)
    this.cutLines = `${continuesCut ? this.cutLines : ''}${line.text}\n`
    this.view.dispatch({changes: {from: line.from, to: Math.min(line.to + 1, doc.length)}})
  }

  // defineVimCommands adds the commands that write and quit, which CodeMirror's Vim leaves to its host.
  static defineVimCommands() {
    const {Vim} = codeMirrorBundle
    function define(name, abbreviation, run) {
      Vim.defineEx(name, abbreviation, (adapter, parameters) => {
        const editor = Editor.editorsByView.get(adapter.cm6)
        const argument = (parameters.argString ?? '').trim()
        if (argument !== '' && argument !== '!') {
          editor.message.textContent = `:${name} takes no file name here. Exit, and copy the file with cp.`
          return
        }
        run(editor, argument === '!')
      })
    }
    define('write', 'w', editor => editor.save())
    define('quit', 'q', (editor, force) => editor.quitVim(force))
    define('qall', 'qa', (editor, force) => editor.quitVim(force))
    define('wq', 'wq', editor => editor.saveAndClose())
    define('wqall', 'wqa', editor => editor.saveAndClose())
    define('xit', 'x', editor => editor.saveAndClose())
    Vim.setOption('pcre', false) // Patterns are those of Vim, not of JavaScript.
    Vim.map('ZZ', ':x<CR>', 'normal')
    Vim.map('ZQ', ':q!<CR>', 'normal')
  }
}

Editor.defineVimCommands()
