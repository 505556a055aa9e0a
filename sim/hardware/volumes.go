package hardware

// AttachVolume moves a network-attached volume to the machine, where its files appear in dir. The directory identifies
// the volume across the data center.
//
// The files are stored on the disk of the machine that attached the volume most recently, and are copied from there.
// Two machines that use a volume at the same time therefore do not see each other's later writes.
func (m *Machine) AttachVolume(dir string) {
	if from := m.datacenter.volumeAttachments[dir]; from != nil && from != m {
		m.Disk().Remove(dir)
		_ = m.Disk().CopyDir(from.Disk(), dir, dir) // if the disk is full, the files are left missing
	}
	m.datacenter.volumeAttachments[dir] = m
}
