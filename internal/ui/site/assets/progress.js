'use strict'

// Shows the learner's progress: the result of each lesson and drill, how much of each chapter is done, and where to continue.
// Being done and being right are different things, so only a full score gets a tick.
{
  function describeResult(key, [score, maximum]) {
    const unit = key.startsWith('drill ') ? 'points' : 'right'
    const mark = score === maximum ? '✓' : 'Done,'
    return `${mark} ${score} of ${maximum} ${unit}`
  }

  function showResults(progress) {
    for (const item of document.querySelectorAll('[data-progress]')) {
      const result = progress[item.dataset.progress]
      if (Array.isArray(result)) {
        item.classList.add('is-done')
        item.querySelector('.result').textContent = describeResult(item.dataset.progress, result)
      }
    }
  }

  function showChapterProgress() {
    for (const label of document.querySelectorAll('.chapter-progress')) {
      const chapter = label.closest('[data-chapter]')
      const all = chapter.querySelectorAll('[data-progress]').length
      const done = chapter.querySelectorAll('.is-done').length
      label.textContent = done > 0 ? `${done} of ${all} done` : ''
      chapter.classList.toggle('is-complete', done === all)
    }
  }

  // showContinue points the link at what follows the furthest item that is done. At the end of the course, it goes back to
  // what was skipped.
  function showContinue(box, progress) {
    const path = JSON.parse(box.dataset.path)
    const isDone = item => Array.isArray(progress[item.key])
    const done = path.filter(isDone).length
    if (done === 0) {
      return
    }
    const next = path[path.findLastIndex(isDone) + 1] ?? path.find(item => !isDone(item))
    const link = box.querySelector('a')
    link.textContent = next ? 'Continue the course' : 'Explore the library'
    link.href = box.dataset.root + (next?.href ?? 'scenarios/index.html')
    if (site.isEmbedded) {
      link.search = '?embed'
    }
    box.querySelector('small').textContent = next ? `${done} of ${path.length} done. Next: ${next.title}` : 'You have finished the course.'
  }

  function showProgress() {
    const progress = site.readProgress()
    showResults(progress)
    showChapterProgress()
    for (const box of document.querySelectorAll('.continue')) {
      showContinue(box, progress)
    }
  }

  showProgress()
  // The browser may restore this page from its history, and another tab may finish a lesson.
  for (const event of ['progresschange', 'pageshow', 'storage']) {
    addEventListener(event, showProgress)
  }
}
