'use strict'

// DrillPage connects the task, the terminal and the result of a drill. The engine sends no scene until the drill is graded.
class DrillPage {
  constructor(host) {
    const address = new URLSearchParams(location.search)
    this.name = host.dataset.drill
    this.student = address.get('student')?.trim() ?? ''
    const isInExam = this.student && address.get('exam') && document.getElementById('exam-time')
    this.exam = isInExam ? new ExamAttempt(address.get('exam'), this.student) : null
    this.storageKey = `ksim drill ${this.name} ${this.student}`
    this.stage = null
    this.firstRequest = {
      link: host.dataset.scenario,
      files: JSON.parse(host.dataset.files ?? '{}'),
      drill: true,
      student: this.student,
      exam: this.exam?.name ?? '',
    }
    const savedLink = this.exam ? this.exam.linkOf(this.name) : readTabStorage(this.storageKey)
    const engine = {folder: host.dataset.engine, megabytes: host.dataset.size}
    this.console = new ConsolePanel(engine, {...this.firstRequest, link: savedLink || this.firstRequest.link}, {
      open: () => this.hideResult(),
      state: state => this.showState(state),
      grade: grade => this.showGrade(grade),
      ended: () => this.showEnd(),
      scene: scene => this.showScene(scene),
      file: file => this.offerDownload(file),
    })
    this.console.startButton.textContent = savedLink ? 'Continue the drill' : 'Start the drill'
    this.console.toolbar.append(createButton('Start again', () => this.startAgain()))
    host.append(this.console.element)
    const task = document.getElementById('task')
    if (this.student && task.dataset.studentTask) { // The page has the task of another variant.
      task.replaceChildren(createParagraph(task.dataset.studentTask))
    }
    for (const button of document.querySelectorAll('[data-command]')) {
      button.addEventListener('click', () => {
        this.console.run(button.dataset.command)
        this.console.focus()
      })
    }
  }

  startAgain() {
    if (confirm('Start again? What you have typed in this drill will be lost.')) {
      this.console.open(this.firstRequest)
    }
  }

  showState({link, drill}) {
    if (this.exam) {
      this.exam.storeDrill(this.name, link, drill.session, drill.done)
    } else {
      writeTabStorage(this.storageKey, link)
    }
    if (this.student) { // Each student has a variant of the task.
      document.getElementById('task').replaceChildren(...drill.task.split(/\n\n+/).map(createParagraph))
    }
    document.getElementById('time-left').textContent = drill.timeLeft
    document.getElementById('drill-controls').hidden = drill.done
    const hints = (drill.hints ?? []).map(hint => site.element('li', '', createParagraph(hint)))
    document.getElementById('hints').replaceChildren(...hints)
  }

  hideResult() {
    this.stage?.pause()
    for (const id of ['drill-controls', 'drill-end', 'grade', 'debrief', 'replay']) {
      document.getElementById(id).hidden = true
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

// createParagraph returns a paragraph of Markdown in which only code is marked up.
function createParagraph(markdown) {
  const parts = markdown.split('`').map((text, index) => index % 2 === 1 ? site.element('code', '', text) : text)
  return site.element('p', '', ...parts)
}

new DrillPage(document.querySelector('[data-drill]'))
