// What the site uses of CodeMirror. The bundle defines it as the global variable codeMirrorBundle.
export {defaultKeymap, history, historyKeymap, indentLess, indentMore} from '@codemirror/commands'
export {yaml} from '@codemirror/lang-yaml'
export {syntaxHighlighting} from '@codemirror/language'
export {openSearchPanel, search, searchKeymap} from '@codemirror/search'
export {Prec} from '@codemirror/state'
export {EditorView, drawSelection, keymap, lineNumbers} from '@codemirror/view'
export {classHighlighter} from '@lezer/highlight'
export {Vim, getCM, vim} from '@replit/codemirror-vim'
