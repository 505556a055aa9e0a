package kubelet

import (
	"encoding/json"
	"fmt"
	"strings"

	"ksim/sim/hardware"
)

// Models how the CPU and memory managers restore their checkpoints (pkg/kubelet/cm/{cpumanager,memorymanager}/state,
// v1.34). Leaves out: checksums, and writing the checkpoints.

// checkManagerCheckpoints returns the kubelet's fatal error if the CPU or memory manager's checkpoint is corrupt or was written under a
// different policy.
func (c *config) checkManagerCheckpoints(disk *hardware.Disk) error {
	for _, manager := range [...]struct{ title, file, policy string }{
		{"CPU", "/var/lib/kubelet/cpu_manager_state", c.cpuManagerPolicy},
		{"memory", "/var/lib/kubelet/memory_manager_state", c.memoryManagerPolicy},
	} {
		text, err := disk.ReadFile(manager.file)
		if err != nil {
			continue
		}
		var checkpoint struct {
			PolicyName string `json:"policyName"`
		}
		err = json.Unmarshal(text, &checkpoint)
		if err == nil && checkpoint.PolicyName != manager.policy {
			err = fmt.Errorf("configured policy %q differs from state checkpoint policy %q", manager.policy, checkpoint.PolicyName)
		}
		if err != nil {
			return fmt.Errorf("start %s manager error: could not restore state from checkpoint: %w, please drain this node and delete "+
				"the %s manager checkpoint file %q before restarting Kubelet", strings.ToLower(manager.title), err, manager.title, manager.file)
		}
	}
	return nil
}
