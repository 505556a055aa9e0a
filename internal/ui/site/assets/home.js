'use strict'

// The home page: a healthy cluster waits for a click on a machine, and then the run in which that machine loses power plays.
// The site has a run for each machine and each pair of machines. The address names them, as in #cp-1+cp-2.
{
  const host = document.getElementById('cluster')
  const note = document.getElementById('home-note')
  const plugInButton = document.getElementById('plug-in')
  let stage = null
  let healthyScene = null
  let unplugged = [] // in the order in which they were clicked

  function showHealthyCluster() {
    stage.load(healthyScene)
    stage.idle(healthyScene.steps[0].still.to)
  }

  // setUnplugged shows the run in which these machines lose power together.
  async function setUnplugged(machines) {
    const sorted = machines.toSorted()
    unplugged = machines
    note.textContent = ''
    if (machines.length === 0) {
      showHealthyCluster()
    } else {
      const scene = await site.loadData(`data/home/${sorted.join('_')}.js`)
      if (unplugged !== machines) {
        return // Another click came first.
      }
      stage.load(scene)
      const powerLoss = scene.steps.findIndex(step => step.action)
      stage.playSteps(powerLoss, scene.steps.findLastIndex(step => !step.aside))
      note.textContent = machines.length === 1 ? 'Click a second machine to lose both at once.' : 'Click a machine that is off to keep it running.'
    }
    plugInButton.hidden = machines.length === 0
    history.replaceState(null, '', location.pathname + location.search + (sorted.length > 0 ? `#${sorted.join('+')}` : ''))
  }

  function unplug(machines) {
    setUnplugged(machines).catch(error => {
      unplugged = []
      showHealthyCluster()
      note.textContent = error.message
    })
  }

  function toggleMachine(name) {
    if (!pluggableMachines().includes(name)) {
      note.textContent = `${name} is not part of the cluster. Click another machine.`
    } else if (unplugged.includes(name)) {
      unplug(unplugged.filter(other => other !== name))
    } else {
      unplug([...unplugged.slice(-1), name])
    }
  }

  function pluggableMachines() {
    return host.dataset.machines.split(' ')
  }

  function unplugMachinesInAddress() {
    const named = location.hash.slice(1).split('+')
    const machines = pluggableMachines().filter(name => named.includes(name)).slice(0, 2)
    if (machines.length > 0) {
      unplug(machines)
    }
  }

  async function start() {
    healthyScene = await site.loadData('data/home/healthy.js')
    stage = createStage(host, healthyScene, {stepList: true, lensSwitch: true, onMachineClick: toggleMachine})
    showHealthyCluster()
    plugInButton.addEventListener('click', () => unplug([]))
    unplugMachinesInAddress()
    addEventListener('hashchange', unplugMachinesInAddress)
  }

  start()
}
