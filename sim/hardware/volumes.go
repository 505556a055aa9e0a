package hardware

import (
	"maps"
	"slices"
)

// AttachVolume moves a network-attached volume to the machine, where its files appear in dir. The directory identifies
// the volume across the data center.
//
// The files are stored on the disk of the machine that attached the volume most recently, and are copied from there.
// Two machines that use a volume at the same time therefore do not see each other's later writes.
func (m *Machine) AttachVolume(dir string) {
	if from := m.datacenter.volumeAttachments[dir]; from != nil && from != m {
		m.Disk().Remove(dir)
		_ = m.Disk().CopyDir(from.Disk(), dir, dir) // if the disk is full, empty directories and logs are left missing
		m.Disk().storeVolumeFiles(from.Disk().volumeFiles(dir))
	}
	m.datacenter.volumeAttachments[dir] = m
}

// EraseExceptVolumes calls erase, which deletes files from the machine's disk, and then restores the files of the attached volumes. On a
// real machine those are not on the local disk.
func (m *Machine) EraseExceptVolumes(erase func()) {
	var files []volumeFile
	for _, dir := range slices.Sorted(maps.Keys(m.datacenter.volumeAttachments)) {
		if m.datacenter.volumeAttachments[dir] == m {
			files = append(files, m.Disk().volumeFiles(dir)...)
		}
	}
	erase()
	m.Disk().storeVolumeFiles(files)
}

// volumeFile is a copy of a file on a network-attached volume.
type volumeFile struct {
	path    string
	content FileContent
	mode    FileMode
}

func (d *Disk) volumeFiles(dir string) []volumeFile {
	var files []volumeFile
	for _, path := range d.List(dir) {
		f := d.files[path]
		files = append(files, volumeFile{path: path, content: f.currentContent(), mode: f.mode})
	}
	return files
}

// storeVolumeFiles writes the files of a volume durably, even if the machine's own disk is full.
func (d *Disk) storeVolumeFiles(files []volumeFile) {
	for _, f := range files {
		d.store(f.path, f.content, writeSync)
		d.files[f.path].mode = f.mode
	}
}
