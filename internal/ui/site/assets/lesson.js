'use strict'

// Runs the lessons of a page. A lesson's text is all in its HTML (templates/lesson.html). This script reveals it step by
// step, asks each question before its step plays, and keeps the stage at the step that the text shows.
{
  const SECONDS_PER_UNIT = new Map(Object.entries({
    '': 1, ms: 0.001, millisecond: 0.001, s: 1, sec: 1, second: 1, m: 60, min: 60, minute: 60, h: 3600, hour: 3600,
  }))

  // parseSeconds reads a duration such as 50, 50s, 1m10s, about 6 minutes or 1:10, as ksim learn does. It returns NaN for
  // anything else.
  function parseSeconds(text) {
    const numberWithUnit = /(\d+(?:\.\d+)?) ?([a-z]*)/g
    const plain = text.toLowerCase().replace(/\b(about|after|around|and)\b|[~,]/g, ' ').trim().replace(/^(\d+):([0-5]\d)$/, '$1m$2s')
    const parts = [...plain.matchAll(numberWithUnit)]
    const lacksUnit = parts.length > 1 && parts.some(([, , unit]) => unit === '')
    if (parts.length === 0 || lacksUnit || plain.replace(numberWithUnit, '').trim() !== '') {
      return NaN
    }
    const secondsOf = unit => SECONDS_PER_UNIT.get(unit) ?? SECONDS_PER_UNIT.get(unit.replace(/s$/, '')) ?? NaN
    return parts.reduce((total, [, number, unit]) => total + Number(number) * secondsOf(unit), 0)
  }

  // copyForConsole returns a copy of a command with its output, in which the first line stays in view while the rest scrolls.
  function copyForConsole(command) {
    const copy = command.cloneNode(true)
    const rest = copy.querySelector('kbd')
    const firstLine = document.createElement('kbd')
    firstLine.className = 'is-pinned'
    firstLine.textContent = rest.textContent.split('\n')[0]
    rest.textContent = rest.textContent.slice(firstLine.textContent.length)
    copy.prepend(firstLine)
    return copy
  }

  // Question is one prediction: its form, and its verdict in the step that shows the answer.
  class Question {
    constructor(form, verdict, onAnswer) {
      this.form = form
      this.verdict = verdict
      this.before = Number(form.dataset.before) // index of the step before which it is asked
      this.prediction = null // the learner's answer in words
      this.isRight = false
      form.addEventListener('input', event => event.target.setCustomValidity(''))
      form.addEventListener('click', event => {
        if (event.detail > 1 && event.target.closest('button')) {
          event.preventDefault() // The question has appeared under the pointer between the clicks of a double click.
        }
      })
      form.addEventListener('submit', event => {
        event.preventDefault()
        if (this.readAnswer(event.submitter)) {
          this.writeVerdict()
          onAnswer()
        }
      })
    }

    // readAnswer takes the answer from the form. It returns false if that is not a valid answer.
    readAnswer(button) {
      const {choice, seconds, within} = this.form.dataset
      if (choice) {
        this.prediction = button.textContent
        this.isRight = button.value === choice
        return true
      }
      const input = this.form.querySelector('input')
      const predicted = parseSeconds(input.value)
      if (Number.isNaN(predicted)) {
        input.setCustomValidity('Answer with a time, such as 50s or 2m30s.')
        return input.reportValidity()
      }
      this.prediction = input.value.trim()
      this.isRight = Math.abs(predicted - Number(seconds)) <= Number(within)
      return true
    }

    writeVerdict() {
      this.verdict.classList.add(this.isRight ? 'is-right' : 'is-wrong')
      const judgment = this.isRight ? '✓ Right:' : `You predicted “${this.prediction}”. The answer:`
      this.verdict.querySelector('.lesson-judgment').textContent = judgment
    }
  }

  // Run is a scene with the list of its steps: the lesson's own run, or the one with a changed setting.
  class Run {
    constructor(container, sceneURL) {
      this.container = container
      this.sceneURL = sceneURL
      this.scene = null
      this.items = [...container.querySelectorAll('.lesson-steps > li')]
      this.last = this.items.length - 1
      this.reached = -1 // the last step that the learner may see
      this.current = -1
    }

    async loadScene() {
      this.scene ??= await site.loadData(this.sceneURL)
    }
  }

  class Lesson {
    constructor(section) {
      this.section = section
      this.original = new Run(this.part('original'), section.dataset.scene)
      const variation = this.part('variation')
      this.variation = variation && new Run(variation, variation.dataset.scene)
      this.run = this.original // the run whose text is shown
      this.questions = [...section.querySelectorAll('.lesson-question')].map((form, index) =>
        new Question(form, section.querySelector(`[data-question="${index}"]`), () => this.goForward()))
      this.asking = null // the question that waits for an answer
      this.stage = null
      this.sceneOnStage = null
    }

    part(name) {
      return this.section.querySelector(`.lesson-${name}`)
    }

    // start loads the scene, and shows the cluster before the first step.
    async start() {
      try {
        await this.original.loadScene()
      } catch (error) {
        this.part('stage').textContent = error.message
        return
      }
      this.stage = createStage(this.part('stage'), this.original.scene, {stepList: false, lensSwitch: false, caption: false})
      this.sceneOnStage = this.original.scene
      this.asking = this.openQuestionBefore(0)
      this.prepareStage()
      this.stage.showStart(0)
      this.listen()
      this.render()
    }

    listen() {
      this.part('next').addEventListener('click', () => this.goForward())
      this.part('back').addEventListener('click', () => this.goBack())
      for (const run of [this.original, this.variation].filter(Boolean)) {
        run.items.forEach((item, index) => item.querySelector('.lesson-sentence').addEventListener('click', () => this.play(index)))
      }
      // The stage moves to another step by itself when it plays several, and when the learner uses its controls.
      this.part('stage').addEventListener('stagestep', ({detail: index}) => {
        if (!this.asking && index >= 0 && index <= this.run.reached && index !== this.run.current) {
          this.run.current = index
          this.render()
        }
      })
    }

    // openQuestionBefore returns the first question that must be answered before a step plays, or null.
    openQuestionBefore(index) {
      return this.questions.find(question => question.prediction === null && question.before <= index) ?? null
    }

    // nextAction returns the label of the button that leads on, and what it does.
    nextAction() {
      if (this.run === this.variation && this.variation.reached < 0) {
        return {label: 'Run it again', perform: () => this.playVariation()}
      }
      if (this.run === this.original && this.original.current < this.original.last) {
        return {label: this.original.current < 0 ? 'Start' : 'Next step', perform: () => this.approach(this.original.current + 1)}
      }
      if (this.run === this.variation && this.variation.current < this.variation.last) {
        return {label: 'Next step', perform: () => this.play(this.variation.current + 1, this.variation.last)}
      }
      if (this.run === this.original && this.variation) {
        return {label: 'Change one setting', perform: () => this.offerVariation()}
      }
      return {label: 'What to remember', perform: () => this.showSummary()}
    }

    goForward() {
      this.nextAction().perform()
    }

    goBack() {
      if (this.run === this.variation && this.variation.current > 0) {
        this.play(this.variation.current - 1)
      } else if (this.run === this.variation) {
        this.run = this.original
        this.play(this.original.last)
      } else {
        this.play(this.asking ? this.original.current : this.original.current - 1)
      }
    }

    // approach asks the next question that belongs before a step, or plays the step if there is none left.
    approach(index) {
      const question = this.openQuestionBefore(index)
      if (question) {
        this.asking = question
        this.stage.showStart(index)
        this.render()
        this.focus(question.form.querySelector('fieldset'))
        return
      }
      const isFirstTimeAtEnd = index === this.original.last && this.original.reached < index
      this.original.reached = Math.max(this.original.reached, index)
      this.play(index)
      this.focus(this.part('next'))
      if (isFirstTimeAtEnd) {
        this.recordScore()
      }
    }

    // play plays steps of the current run.
    play(first, last = first) {
      this.prepareStage()
      this.asking = null
      this.run.current = first
      this.render()
      this.announce(this.run.items[first].innerText)
      this.stage.playSteps(first, last)
    }

    // prepareStage gives the stage the scene of the current run, without the steps that the learner has not reached.
    prepareStage() {
      if (this.sceneOnStage !== this.run.scene) {
        this.sceneOnStage = this.run.scene
        this.stage.load(this.run.scene)
      }
      this.stage.limitTo(this.run.reached)
    }

    offerVariation() {
      this.run = this.variation
      this.variation.reached = -1
      this.variation.current = -1
      this.stage.showStep(this.original.last)
      this.render()
      this.focus(this.part('next'))
      this.announce(this.variation.container.innerText)
    }

    async playVariation() {
      try {
        await this.variation.loadScene()
      } catch (error) {
        this.part('position').textContent = error.message
        return
      }
      if (this.run !== this.variation) {
        return // The learner went back while the scene was loading.
      }
      this.variation.reached = this.variation.last
      this.play(0, this.variation.last)
      this.announce(this.part('differences').innerText)
    }

    recordScore() {
      const right = this.questions.filter(question => question.isRight).length
      this.part('score').textContent = `You got ${right} of ${this.questions.length} right`
      site.recordLessonScore(this.section.dataset.name, right, this.questions.length)
    }

    showSummary() {
      const summary = this.part('summary')
      this.stage.pause()
      summary.classList.add('is-shown')
      summary.focus({preventScroll: true})
      summary.scrollIntoView({block: 'nearest'})
    }

    // focus moves the keyboard's focus, and scrolls the text and the picture into view.
    focus(element) {
      element.focus({preventScroll: true})
      const body = this.part('body')
      const fits = body.offsetHeight <= innerHeight
      body.scrollIntoView({block: fits ? 'nearest' : 'start'})
    }

    announce(text) {
      this.part('announcement').textContent = text
    }

    // render makes the text and the buttons show the lesson's state.
    render() {
      const {run, asking} = this
      const currentItem = asking ? undefined : run.items[run.current]
      this.original.container.hidden = run !== this.original
      this.variation?.container.classList.toggle('is-shown', run === this.variation)
      this.part('outcome')?.classList.toggle('is-shown', this.variation.reached >= 0)
      this.part('opening').classList.toggle('is-shown', !asking && this.original.reached < 0)
      run.items.forEach((item, index) => {
        item.classList.toggle('is-shown', index <= run.reached)
        item.ariaCurrent = item === currentItem ? 'step' : null
      })
      for (const question of this.questions) {
        question.form.classList.toggle('is-shown', question === asking)
      }
      const command = currentItem?.querySelector('.lesson-command')
      this.part('console').replaceChildren(...command ? [copyForConsole(command)] : [])
      this.scrollToDecidingLines()
      this.renderPredictions()
      this.renderControls()
      this.scrollPanelTo(asking?.form ?? currentItem)
    }

    // scrollPanelTo scrolls the text beside the stage just far enough to show an element, without scrolling the page.
    scrollPanelTo(element) {
      const panel = this.part('panel')
      const margin = 8
      panel.scrollTop = element ? Math.min(element.offsetTop, element.offsetTop + element.offsetHeight + margin - panel.clientHeight) : 0
    }

    // scrollToDecidingLines makes the console tall enough for the marked lines, and scrolls no further than they need.
    scrollToDecidingLines() {
      const marks = [...this.part('console').querySelectorAll('mark')]
      if (marks.length === 0) {
        return
      }
      const context = 32 // pixels for one more line and the padding
      const output = marks[0].parentElement
      const pinned = output.querySelector('.is-pinned').offsetHeight
      const bottom = marks.at(-1).offsetTop + marks.at(-1).offsetHeight + context
      output.style.setProperty('--needed-height', `${bottom}px`)
      output.scrollTop = Math.min(marks[0].offsetTop - pinned, bottom - output.clientHeight)
    }

    // renderPredictions reminds the learner of the answers whose verdicts are still to come.
    renderPredictions() {
      const pending = this.questions.filter(question => question.prediction !== null && !question.verdict.closest('li.is-shown'))
      const quoted = pending.map(question => `“${question.prediction}”`).join(' and ')
      this.part('predictions').textContent = pending.length > 0 && !this.asking ? `You predicted ${quoted}. Keep watching.` : ''
    }

    renderControls() {
      const {run, asking} = this
      const next = this.part('next')
      next.hidden = asking !== null
      next.textContent = this.nextAction().label
      const back = this.part('back')
      const hadFocus = document.activeElement === back
      back.hidden = run === this.original && run.current < (asking ? 0 : 1)
      if (hadFocus && back.hidden) {
        next.focus({preventScroll: true})
      }
      this.part('position').textContent = this.describePosition()
    }

    describePosition() {
      if (this.asking) {
        return `Question ${this.questions.indexOf(this.asking) + 1} of ${this.questions.length}`
      }
      return this.run.current >= 0 ? `Step ${this.run.current + 1} of ${this.run.items.length}` : ''
    }
  }

  // A chapter has several lessons, so each loads its scene only when the reader comes near it.
  const nearby = new IntersectionObserver(changes => {
    for (const {target} of changes.filter(change => change.isIntersecting)) {
      nearby.unobserve(target)
      new Lesson(target).start()
    }
  }, {rootMargin: '600px'})
  for (const section of document.querySelectorAll('.lesson')) {
    nearby.observe(section)
  }
}
