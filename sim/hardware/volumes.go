package hardware

// AttachVolume moves a network-attached volume to the machine, where its files appear in dir. The directory identifies
// the volume in the whole data center.
//
// The files are kept on the disk of the machine that attached the volume last, and are copied from there. So two
// machines that use a volume at the same time do not see each other's later writes.
func (m *Machine) AttachVolume(dir string) {
	if from := m.dc.volumes[dir]; from != nil && from != m {
		m.Disk().Remove(dir)
		_ = m.Disk().CopyDir(from.Disk(), dir, dir) // on a full disk the files are missing
	}
	m.dc.volumes[dir] = m
}
