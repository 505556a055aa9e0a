'use strict'

// The page of generated incidents. Without a seed in its address it offers a choice; with one, it is that incident's drill.
{
  // The parameters of an incident's name, in the order in which ksim writes them. Others in the address belong to the page.
  const PARAMETERS = ['seed', 'level', 'topic', 'cause', 'without']
  // This tab stores the name of the incident that the learner has asked for, so that it starts without another click.
  const REQUESTED_KEY = 'ksim requested incident'

  function incidentName(query) {
    const given = PARAMETERS.filter(name => query.get(name))
    return `incident?${new URLSearchParams(given.map(name => [name, query.get(name)]))}`
  }

  // drawIncident leads to a new incident of a level and a topic, each of which may be empty.
  function drawIncident(level, topic) {
    const name = incidentName(new URLSearchParams({seed: randomSeed(), level, topic}))
    writeTabStorage(REQUESTED_KEY, name)
    location.search = name.slice(name.indexOf('?')) + (site.isEmbedded ? '&embed' : '')
  }

  // setUpChoice connects the form, and offers only the topics that have causes at the selected level.
  function setUpChoice(form, address) {
    const {level, topic} = form.elements
    function restrictTopics() {
      for (const option of topic.querySelectorAll('[data-levels]')) {
        option.disabled = level.value !== '' && !option.dataset.levels.split(' ').includes(level.value)
      }
      if (topic.selectedOptions[0].disabled) {
        topic.value = ''
      }
    }
    for (const select of [level, topic]) {
      select.selectedIndex = Math.max([...select.options].findIndex(option => option.value === address.get(select.name)), 0)
    }
    restrictTopics()
    level.addEventListener('change', restrictTopics)
    form.addEventListener('submit', event => {
      event.preventDefault()
      drawIncident(level.value, topic.value)
    })
  }

  function showIncident(address) {
    const name = incidentName(address)
    const level = address.get('level') ?? ''
    const topic = address.get('topic') ?? ''
    const title = `Incident ${address.get('seed')}`
    document.title = `${title} - ksim`
    document.getElementById('incident-title').textContent = title
    document.getElementById('incident-kind').textContent = [level, topic].filter(Boolean).map(word => `· ${word}`).join(' ')
    document.getElementById('incident-command').textContent = `ksim drill '${name}'`
    document.getElementById('another').addEventListener('click', () => drawIncident(level, topic))
    document.getElementById('choice').hidden = true
    document.getElementById('incident').hidden = false

    const host = document.querySelector('.drill')
    host.dataset.drill = name
    host.dataset.scenario = name
    const page = new DrillPage(host)
    if (readTabStorage(REQUESTED_KEY) === name) {
      writeTabStorage(REQUESTED_KEY, '')
      page.console.startButton.click()
    }
  }

  const address = new URLSearchParams(location.search)
  if (address.get('seed')) {
    showIncident(address)
  } else {
    setUpChoice(document.querySelector('#choice form'), address)
  }
}
