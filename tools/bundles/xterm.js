// What the site uses of xterm.js. The bundle defines it as the global variable xtermBundle.
import '@xterm/xterm/css/xterm.css'

export {Terminal} from '@xterm/xterm'
export {FitAddon} from '@xterm/addon-fit'
