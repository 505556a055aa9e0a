'use strict'

// PracticeJournal keeps a learner's attempts at a drill in the browser, so that they outlast the tab.
class PracticeJournal {
  constructor(scenario, student) {
    this.storageKey = site.storageKey(`drill ${scenario} ${student.toLowerCase()}`)
    this.allowsNewAttempt = true
  }

  // read returns the link that resumes the unfinished attempt, or '', and the sessions of the finished ones.
  read() {
    const empty = {link: '', finished: []}
    try {
      return {...empty, ...JSON.parse(localStorage.getItem(this.storageKey))}
    } catch {
      return empty // The browser allows no storage.
    }
  }

  // link returns the link of the unfinished attempt, or ''. A tab also keeps a link of its own: that of the attempt whose
  // result it has shown, or one that the browser's storage had no room for.
  get link() {
    const shared = this.read().link
    const own = readTabStorage(this.storageKey) ?? ''
    return own.startsWith(shared) ? own : shared
  }

  get finishedSessions() {
    return this.read().finished
  }

  store(link, drill) {
    const record = this.read()
    record.link = drill.done ? '' : link
    if (drill.done && !drill.empty && !record.finished.includes(drill.session)) {
      record.finished.push(drill.session)
    }
    try {
      localStorage.setItem(this.storageKey, JSON.stringify(record))
      writeTabStorage(this.storageKey, drill.done ? link : '')
    } catch {
      writeTabStorage(this.storageKey, link) // The browser's storage is full or forbidden.
    }
  }
}

// ExamJournal is like PracticeJournal for a drill of an exam, which can be finished only once.
class ExamJournal {
  constructor(exam, drillName) {
    this.exam = exam
    this.drillName = drillName
    this.finishedSessions = [] // The exam's page offers one file for all drills.
  }

  get link() {
    return this.exam.linkOf(this.drillName) ?? ''
  }

  get allowsNewAttempt() {
    return !this.exam.read().done[this.drillName]
  }

  store(link, drill) {
    if (this.allowsNewAttempt) {
      this.exam.storeDrill(this.drillName, link, drill.session, drill.done)
    }
  }
}

// DrillPage connects the task, the terminal and the result of a drill. The engine sends no scene until the drill is graded.
class DrillPage {
  constructor(host) {
    const address = new URLSearchParams(location.search)
    this.name = host.dataset.drill
    this.student = address.get('student')?.trim() ?? ''
    const isInExam = this.student && address.get('exam') && document.getElementById('exam-time')
    this.exam = isInExam ? new ExamAttempt(address.get('exam'), this.student) : null
    this.journal = this.exam ? new ExamJournal(this.exam, this.name) : new PracticeJournal(host.dataset.scenario, this.student)
    this.knownLink = '' // the journal's link when this tab last read or wrote it
    this.isSuperseded = false // another tab has continued the drill since this one opened it
    this.hasStoredSession = false // the journal has the session that is open
    this.awaitsNewAttempt = false // after Start again, until the new session's first state arrives
    this.stage = null
    this.firstRequest = {
      link: host.dataset.scenario,
      files: JSON.parse(host.dataset.files ?? '{}'),
      drill: true,
      student: this.student,
      exam: this.exam?.name ?? '',
    }
    const engine = {folder: host.dataset.engine, megabytes: host.dataset.size}
    this.console = new ConsolePanel(engine, this.firstRequest, {
      open: () => this.handleOpen(),
      state: state => this.showState(state),
      journal: state => this.store(state),
      error: () => this.offerNewAttempt(), // The stored commands may be what fails.
      grade: grade => this.showGrade(grade),
      ended: () => this.showEnd(),
      scene: scene => this.showScene(scene),
      file: file => this.offerDownload(file),
    })
    this.toolbarAgainButton = createButton('Start again', () => this.startAgain())
    this.coverAgainButton = createButton('Start again', () => this.startAgain())
    this.console.toolbar.append(this.toolbarAgainButton)
    this.console.cover.append(this.coverAgainButton)
    this.loadJournal()
    this.offerFinishedSessions()
    addEventListener('storage', () => this.checkForOtherTab())
    host.append(this.console.element)
    const task = document.getElementById('task')
    if (this.student && task.dataset.studentTask) { // The page has the task of another variant.
      task.replaceChildren(...createBlocks(task.dataset.studentTask))
    }
    for (const button of document.querySelectorAll('[data-command]')) {
      button.addEventListener('click', () => {
        this.console.run(button.dataset.command)
        this.console.focus()
      })
    }
  }

  // loadJournal makes the start button continue what the journal has.
  loadJournal() {
    this.knownLink = this.journal.link
    this.console.continueFrom(this.knownLink || this.firstRequest.link)
    this.console.startButton.textContent = this.knownLink ? 'Continue the drill' : 'Start the drill'
    this.offerNewAttempt()
  }

  offerNewAttempt() {
    this.coverAgainButton.hidden = !this.knownLink || !this.journal.allowsNewAttempt
  }

  // offerFinishedSessions offers the files of earlier attempts, numbered as ksim drill numbers them.
  offerFinishedSessions() {
    const stem = this.student || 'session'
    for (const [index, text] of this.journal.finishedSessions.entries()) {
      this.console.offerDownload({name: index === 0 ? `${stem}.yaml` : `${stem}-${index + 1}.yaml`, text})
    }
  }

  // checkForOtherTab stops this tab if another has continued the drill, so that neither overwrites the other's commands.
  checkForOtherTab() {
    if (!this.isSuperseded && this.journal.link === this.knownLink) {
      return
    }
    this.isSuperseded = true
    this.console.showFailure('This drill was continued in another tab.')
    this.loadJournal()
  }

  handleOpen() {
    this.isSuperseded = false
    this.hasStoredSession = false
    this.coverAgainButton.hidden = true
    this.hideResult()
  }

  startAgain() {
    if (confirm('Start again? Your first command replaces what you have typed in an unfinished attempt.')) {
      this.awaitsNewAttempt = true
      this.console.open(this.firstRequest)
    }
  }

  // store writes a state to the journal. One without commands does not replace another attempt, but it does replace
  // this one if all its commands were undone.
  store({link, drill}) {
    this.checkForOtherTab()
    this.awaitsNewAttempt &&= !drill.empty // The old session may still send a state, if a command was running.
    const continuesJournal = this.hasStoredSession || link.startsWith(this.knownLink)
    if (this.isSuperseded || drill.empty && !continuesJournal) {
      return
    }
    this.journal.store(link, drill)
    this.hasStoredSession = !this.awaitsNewAttempt
    this.knownLink = this.journal.link
    this.toolbarAgainButton.hidden = !this.journal.allowsNewAttempt
  }

  showState({link, drill}) {
    this.store({link, drill})
    if (this.student || this.name.startsWith('incident?')) { // The page cannot know these tasks in advance.
      document.getElementById('task').replaceChildren(...createBlocks(drill.task))
    }
    document.getElementById('time-left').textContent = drill.timeLeft
    document.getElementById('drill-controls').hidden = drill.done
    const hints = (drill.hints ?? []).map(hint => site.element('li', '', createText('p', hint)))
    document.getElementById('hints').replaceChildren(...hints)
  }

  hideResult() {
    this.stage?.pause()
    for (const part of document.querySelectorAll('#drill-controls, #drill-end, #grade, #debrief, #replay')) {
      part.hidden = true
    }
  }

  showGrade({score, max, passed, debrief}) {
    site.recordDrillGrade(this.name, score, max)
    const verdict = document.getElementById('verdict')
    verdict.textContent = `${passed ? 'Passed' : 'Not passed'}: ${score} of ${max} ${max === 1 ? 'point' : 'points'}`
    verdict.className = passed ? 'held' : 'missed'
    document.getElementById('debrief-text').innerHTML = debrief // The engine has escaped all text in it.
    document.getElementById('debrief').hidden = false
    document.getElementById('grade').hidden = false
    verdict.focus()
  }

  showEnd() {
    document.getElementById('drill-end').hidden = false
  }

  async showScene(scene) {
    await loadStage()
    document.getElementById('replay').hidden = false
    if (this.stage) {
      this.stage.load(scene)
    } else {
      this.stage = createStage(document.getElementById('replay-stage'), scene, {stepList: true, lensSwitch: true, autoplay: false})
    }
  }

  // offerDownload offers a file that the engine has written. In an exam, the exam's page offers one file for all drills.
  offerDownload(file) {
    if (!this.exam) {
      this.console.offerDownload(file)
    }
  }
}

// The page of generated incidents knows its drill only later.
for (const host of document.querySelectorAll('[data-drill]')) {
  new DrillPage(host)
}
