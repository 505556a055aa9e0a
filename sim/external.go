package sim

// RunExternalAction runs fn between two events as an external action: whatever fn emits or schedules has no cause inside the
// simulation. It is for code that drives a run, such as scenario steps and interactive commands.
func (k *Kernel) RunExternalAction(fn func()) {
	was := k.cause
	k.cause = 0
	fn()
	k.cause = was
}
