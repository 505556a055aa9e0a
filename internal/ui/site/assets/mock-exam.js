'use strict'

// The mock exam: generated incidents against the clock. The attempt is kept in this browser, and the engine grades nothing
// until it has ended.

const MOCK_EXAM_KEY = site.storageKey('mock exam')

// readAttempt returns the stored attempt, or null. It has:
//   seed      what the incidents are drawn from
//   began     when the first incident was ready, in milliseconds; 0 until then
//   ended     when the learner finished or the time was up; 0 until then
//   current   the index of the incident that is shown
//   drills    for each incident that was opened: the link that continues it, its session, and whether it is done
//   result    the engine's MockExamResult; null until the attempt is graded
function readAttempt() {
  try {
    return JSON.parse(localStorage.getItem(MOCK_EXAM_KEY))
  } catch {
    return null // The browser allows no storage.
  }
}

// updateAttempt changes the stored attempt.
function updateAttempt(change) {
  const attempt = readAttempt()
  change(attempt)
  localStorage.setItem(MOCK_EXAM_KEY, JSON.stringify(attempt))
}

// formatMinutes formats milliseconds as minutes and seconds, such as 59:07.
function formatMinutes(milliseconds) {
  const seconds = Math.ceil(milliseconds / 1000)
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
}

// MockExamConsole is a console that continues an incident from the stored attempt. It can also be opened with a request to grade
// the exam.
class MockExamConsole extends ConsolePanel {
  sendOpenRequest() {
    if (this.request.gradeMockExam) {
      this.showStatus('Examining your clusters…')
      this.send(this.request)
    } else {
      this.continueFrom(readAttempt().drills[this.request.mockExam.index]?.link ?? '')
      super.sendOpenRequest()
    }
  }

  handleState(state) {
    if (!this.request.gradeMockExam) {
      super.handleState(state)
    }
  }
}

// MockExamPage shows the rules, the attempt or its result, whichever is due.
class MockExamPage {
  constructor() {
    const host = document.querySelector('.drill')
    this.duration = 60000 * Number(document.getElementById('attempt').dataset.minutes)
    this.isSuperseded = false // another tab has changed the attempt
    this.isTimeUp = false
    this.tabs = [...document.querySelectorAll('.exam-incidents button')]
    this.console = new MockExamConsole({folder: host.dataset.engine, megabytes: host.dataset.size}, {}, {
      state: state => this.storeState(state),
      journal: state => this.storeState(state),
      mockExamResult: result => this.storeResult(result),
      error: () => this.offerNewExam(),
      file: file => this.console.offerDownload(file),
    })
    host.append(this.console.element)
    this.newExamButton = createButton('Give up this attempt', () => this.confirmNewExam())
    this.newExamButton.hidden = true
    this.console.cover.append(this.newExamButton)

    this.tabs.forEach((tab, index) => tab.addEventListener('click', () => this.console.askToCloseEditor() || this.openIncident(index)))
    document.getElementById('begin').addEventListener('click', () => this.begin())
    document.getElementById('done').addEventListener('click', () => this.console.run('done'))
    document.getElementById('finish').addEventListener('click', () => this.confirmFinish())
    document.querySelector('#after-done button').addEventListener('click', () => this.proceed())
    document.querySelector('#elsewhere button').addEventListener('click', () => location.reload())
    document.getElementById('again').addEventListener('click', () => this.confirmNewExam())
    addEventListener('storage', event => this.handleOtherTab(event))
    setInterval(() => this.tick(), 1000)
    this.resume()
  }

  showPart(shown) {
    for (const id of ['rules', 'attempt', 'result', 'elsewhere']) {
      document.getElementById(id).hidden = id !== shown
    }
  }

  resume() {
    const attempt = readAttempt()
    if (!attempt) {
      this.showPart('rules')
    } else if (attempt.result) {
      this.showResult(attempt)
    } else if (attempt.ended || this.timeLeft(attempt) === 0) {
      this.finish()
    } else {
      this.openIncident(attempt.current)
    }
  }

  begin() {
    try {
      localStorage.setItem(MOCK_EXAM_KEY, JSON.stringify({seed: randomSeed(), began: 0, ended: 0, current: 0, drills: {}, result: null}))
    } catch {
      document.getElementById('storage-problem').hidden = false
      return
    }
    this.resume()
  }

  // handleOtherTab stops this tab when another changes the attempt, so that neither overwrites the other's commands.
  handleOtherTab(event) {
    if (event.key === MOCK_EXAM_KEY) {
      this.isSuperseded = true
      this.showPart('elsewhere')
    }
  }

  // offerNewExam lets the learner leave an attempt that the engine refuses, for example after an update of the site.
  offerNewExam() {
    this.newExamButton.hidden = false
  }

  confirmNewExam() {
    if (confirm('Leave this attempt? Its work and its debriefs will be lost.')) {
      localStorage.removeItem(MOCK_EXAM_KEY)
      location.reload()
    }
  }

  timeLeft({began, ended}) {
    return began ? Math.max(began + this.duration - (ended || Date.now()), 0) : this.duration
  }

  // tick shows the time that is left, and ends the exam when there is none.
  tick() {
    const attempt = readAttempt()
    if (!attempt || this.isSuperseded) {
      return
    }
    const left = this.timeLeft(attempt)
    const clock = document.getElementById('clock')
    clock.textContent = formatMinutes(left)
    clock.classList.toggle('missed', left <= 5 * 60000)
    if (left === 0 && !attempt.ended && !this.isTimeUp) {
      this.isTimeUp = true
      this.console.closeEditor().then(() => this.finish()) // What was saved in the editor still counts.
    }
  }

  openIncident(index) {
    updateAttempt(attempt => attempt.current = index)
    this.showPart('attempt')
    this.tick()
    this.showTabs()
    this.showTask('', null)
    this.newExamButton.hidden = true
    this.console.open({drill: true, mockExam: {seed: readAttempt().seed, index}})
  }

  showTabs() {
    const {current, ended, drills} = readAttempt()
    this.tabs.forEach((tab, index) => {
      tab.setAttribute('aria-current', String(index === current))
      tab.classList.toggle('is-done', Boolean(drills[index]?.done))
      tab.disabled = ended > 0
    })
  }

  // showTask shows a task, and the buttons that fit the state of its drill, if there is one.
  showTask(markdown, drill) {
    document.getElementById('task').replaceChildren(...createBlocks(markdown))
    document.getElementById('cluster-time').textContent = drill?.timeLeft ?? ''
    document.getElementById('drill-controls').hidden = !drill || drill.done
    document.getElementById('after-done').hidden = !drill?.done
    const next = this.nextOpenIncident()
    document.querySelector('#after-done button').textContent = next < 0 ? 'See your result' : `Go to incident ${next + 1}`
  }

  // nextOpenIncident returns the index of the first incident that is not done, or -1.
  nextOpenIncident() {
    const {drills} = readAttempt()
    return this.tabs.findIndex((_, index) => !drills[index]?.done)
  }

  proceed() {
    const next = this.nextOpenIncident()
    if (next < 0) {
      this.finish()
    } else {
      this.openIncident(next)
    }
  }

  // storeState keeps what was typed. The state may belong to an incident that the learner has just left.
  storeState({link, drill, mockExam}) {
    if (this.isSuperseded || readAttempt().ended) {
      return
    }
    updateAttempt(attempt => {
      attempt.began ||= Date.now()
      attempt.drills[mockExam.index] = {link, session: drill.session, done: drill.done}
    })
    this.showTabs()
    if (mockExam.index === this.console.request.mockExam.index) {
      this.showTask(drill.task, drill)
    }
  }

  confirmFinish() {
    if (this.console.askToCloseEditor()) {
      return
    }
    if (this.nextOpenIncident() < 0 || confirm('Finish the exam now? Incidents that are not done are graded as they are.')) {
      this.finish()
    }
  }

  // finish stops the clock, and has the engine grade what was typed until now.
  finish() {
    updateAttempt(attempt => attempt.ended ||= Date.now())
    const {seed, drills} = readAttempt()
    this.showPart('attempt')
    this.tick()
    this.showTabs()
    this.showTask('The exam is over.', null)
    document.getElementById('finish').hidden = true
    this.console.open({gradeMockExam: {seed, sessions: this.tabs.map((_, index) => drills[index]?.session ?? '')}})
  }

  storeResult(result) {
    if (this.isSuperseded) {
      return
    }
    updateAttempt(attempt => attempt.result = result)
    site.recordDrillGrade('mock-exam', result.score, result.max)
    this.showResult(readAttempt())
    document.getElementById('verdict').focus()
  }

  showResult(attempt) {
    const {score, max, passed, drills} = attempt.result
    const verdict = document.getElementById('verdict')
    verdict.textContent = `${passed ? 'Passed' : 'Not passed'}: ${score} of ${max} points`
    verdict.className = passed ? 'held' : 'missed'
    const left = this.timeLeft(attempt)
    document.getElementById('time-used').textContent = left === 0 ? 'The time was up.' : `You finished with ${formatMinutes(left)} left.`
    document.getElementById('debriefs').replaceChildren(...drills.map(createDebriefCard))
    this.showPart('result')
  }
}

// createDebriefCard returns an incident's points, which unfold to its debrief.
function createDebriefCard({name, score, max, debrief}, index) {
  const heading = site.element('h2', '', `Incident ${index + 1}: ${score} of ${max} points`)
  const text = site.element('div')
  text.innerHTML = debrief // The engine has escaped all text in it.
  const again = site.element('a', '', 'Try this incident again')
  again.href = `../${name.replace('?', '/index.html?')}`
  return site.element('details', 'card', site.element('summary', '', heading), text, site.element('p', '', again))
}

new MockExamPage()
