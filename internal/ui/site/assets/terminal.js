'use strict'

// createTerminal puts a terminal emulator into an element and fits it to that element. bundles/xterm.js must have been
// loaded. onKeys gets what the user types or pastes, and onResize the size in columns and rows.
function createTerminal(host, {onKeys, onResize, descriptionID}) {
  const SCROLLBACK_LINES = 5000
  const style = getComputedStyle(host)
  const terminal = new xtermBundle.Terminal({
    convertEol: true,
    drawBoldTextInBrightColors: false,
    fontFamily: style.fontFamily,
    fontSize: parseFloat(style.fontSize),
    lineHeight: 1.2,
    reflowCursorLine: true,
    screenReaderMode: true,
    scrollback: SCROLLBACK_LINES,
    theme: readTheme(),
  })
  let lastKeyWasEscape = false

  function readTheme() {
    const color = name => style.getPropertyValue(name).trim()
    return {
      background: color('--card'),
      foreground: color('--ink'),
      cursor: color('--ink'),
      cursorAccent: color('--card'),
      selectionBackground: color('--request'),
      selectionForeground: color('--card'),
      red: color('--lost'),
      green: color('--watch'),
      yellow: color('--timer'),
    }
  }

  // belongsToTerminal returns false for the keys that the browser is to handle: those that copy, paste or move the focus.
  function belongsToTerminal(event) {
    if (event.type !== 'keydown') {
      return event.key !== 'Tab'
    }
    const leavesTerminal = event.key === 'Tab' && (event.shiftKey || lastKeyWasEscape)
    lastKeyWasEscape = event.key === 'Escape'
    const shortcut = event.ctrlKey && !event.altKey ? event.key.toLowerCase() : ''
    if (shortcut === 'c' && terminal.hasSelection()) {
      event.preventDefault()
      document.execCommand('copy') // Unlike navigator.clipboard, this also works on a site without TLS.
      terminal.clearSelection() // The next Ctrl-C interrupts.
      return false
    }
    return !leavesTerminal && shortcut !== 'v'
  }

  const fitAddon = new xtermBundle.FitAddon()
  terminal.loadAddon(fitAddon)
  terminal.open(host)
  terminal.textarea.setAttribute('aria-label', 'Terminal')
  terminal.textarea.setAttribute('aria-describedby', descriptionID)
  terminal.attachCustomKeyEventHandler(belongsToTerminal)
  terminal.onData(onKeys)
  terminal.onResize(size => onResize({columns: size.cols, rows: size.rows}))
  fitAddon.fit()
  new ResizeObserver(() => fitAddon.fit()).observe(host)
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => {
    terminal.options.theme = readTheme()
  })
  return terminal
}
