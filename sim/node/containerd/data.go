package containerd

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// Models the data of an application (data= in its annotation): a file that is created once in a cluster, by the first
// container that names it. Later containers find it on their volume, or copy it from a running replica. Leaves out: writes,
// replication lag, and formats that differ between versions of an image.

// dataset is the data of one application.
type dataset struct {
	image   string       // the name of the only image that can read the data
	content string       // the content of the data file, which cannot be guessed
	readers []*Container // the containers that were started with this dataset; some may have exited
}

// parseDataFile parses the path of a data file, such as /var/lib/postgresql/data/orders.
func parseDataFile(text string) (string, error) {
	if !path.IsAbs(text) || path.Clean(text) != text || text == "/" {
		return "", fmt.Errorf("want the path of a file, such as /var/lib/postgresql/data/orders, found %q", text)
	}
	return text, nil
}

// datasetName returns the name of the container's data, or "" if it has none of its own.
func (c *Container) datasetName() string {
	if c.Behavior.DataFile == "" {
		return ""
	}
	return path.Base(c.Behavior.DataFile)
}

// lacksData reports whether the container should have data, but does not.
func (c *Container) lacksData() bool { return c.Behavior.DataFile != "" && !c.hasData }

// openDataset finds, creates or copies the data of a container that has just started, and watches its file from then on.
func (c *Container) openDataset() {
	if c.Behavior.DataFile == "" {
		return
	}
	registry := c.runtime.options.Registry
	data, exists := registry.datasets[c.datasetName()]
	if !exists {
		data = &dataset{image: c.ImageName(), content: c.runtime.newID("") + "\n"}
		if registry.datasets == nil {
			registry.datasets = map[string]*dataset{}
		}
		registry.datasets[c.datasetName()] = data
	}
	data.readers = slices.DeleteFunc(data.readers, func(other *Container) bool { return other.State != ContainerRunning })
	disk := c.runtime.machine.Disk()
	file := c.hostPath(c.Behavior.DataFile)
	if !exists || !disk.Exists(file) && slices.ContainsFunc(data.readers, c.canCopyDataFrom) {
		_ = disk.WriteFileSync(file, []byte(data.content)) // on a full disk, the container has no data
	}
	data.readers = append(data.readers, c)
	c.hasData = true // verifyDataFile logs only changes, so it stays silent if the data is present
	c.verifyDataFile(data)
	c.WatchVolumeFile(c.Behavior.DataFile, func() { c.verifyDataFile(data) })
}

// canCopyDataFrom reports whether another container has the data and belongs to a replica of the same workload. The names of
// such pods differ only after the last dash.
func (c *Container) canCopyDataFrom(other *Container) bool {
	workload := c.Pod[:strings.LastIndexByte(c.Pod, '-')+1]
	suffix, isReplica := strings.CutPrefix(other.Pod, workload)
	return other.hasData && other.Namespace == c.Namespace && workload != "" && isReplica && !strings.Contains(suffix, "-")
}

// verifyDataFile checks whether the container's data file holds the dataset, and logs if the result has changed.
func (c *Container) verifyDataFile(data *dataset) {
	content, err := c.ReadVolumeFile(c.Behavior.DataFile)
	hasData := err == nil && string(content) == data.content && c.ImageName() == data.image
	if hasData == c.hasData {
		return
	}
	c.hasData = hasData
	if hasData {
		c.Logf("found the data in %s", c.Behavior.DataFile)
	} else {
		c.Logf("error: %s", c.missingDataMessage())
	}
	c.cachedResponse = responseCache{}
	c.resumeHealthCheckers()
	c.runtime.notifySubscribers(c.PodUID)
}

func (c *Container) missingDataMessage() string {
	return "the data in " + c.Behavior.DataFile + " is missing or unreadable"
}

// servedDatasetNames returns the comma-separated names of the datasets that the container serves: its own, and those of the Services that
// it depends on.
func (c *Container) servedDatasetNames() string {
	var names []string
	if c.hasData {
		names = append(names, c.datasetName())
	}
	for _, need := range c.Behavior.Needs {
		if need.Data != "" {
			names = append(names, need.Data)
		}
	}
	return strings.Join(names, ",")
}

// ImageName returns the name of the container's image without registry, directories and tag.
func (c *Container) ImageName() string { return path.Base(c.image.Repository) }

// isServing reports whether the container's application works: it runs the image's server rather than another command, has its
// data, and can reach the Services that it depends on.
func (c *Container) isServing() bool {
	switch {
	case c.State != ContainerRunning || c.lacksData() || c.failedDependency != "":
		return false
	case c.image.Profile == nil:
		return c.IsServer()
	case c.serving: // a script has started a server
		return c.serverSpec().imageProfile.Name != ""
	}
	return c.shellProcess == nil && c.runsImageDefaultServer(c.image, c.Argv)
}
