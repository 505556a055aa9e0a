package cockpit

import (
	"fmt"
	"slices"
	"strings"

	"ksim/internal/report/printable"
	"ksim/internal/teach/drill"
	"ksim/sim/cluster/spec"
)

// openActionMenu opens the menu of commands for the selected row, or for the marked machines.
func (c *Cockpit) openActionMenu() {
	f, r := c.currentFrame(), c.selectedRow()
	title, sections := r.name, f.rowMenu(r)
	if one, two := c.machinesByPartitionSide(); len(one) > 0 {
		title = strings.Join(slices.Concat(one, two), ", ")
		sections = f.markedMachinesMenu(one, two)
	}
	commands := f.menuLines(sections)
	if len(commands) == 0 {
		c.statusMessage = "No commands for this row: select a machine or a workload with the arrow keys."
		return
	}
	c.openMenu("What to do with "+title, commands)
}

// menuLines returns the lines of a menu. It leaves out the sections in which nothing can be selected.
func (f *clusterFrame) menuLines(sections []menuSection) []screenLine {
	var lines []screenLine
	for _, section := range sections {
		entries := f.menuItemLines(section.items)
		if len(entries) > 0 && section.heading != "" {
			lines = append(lines, screenLine{style: styleStrong, text: section.heading})
		}
		lines = append(lines, entries...)
	}
	return lines
}

// menuItemLines returns a line for each item, except for empty submenus and for faults that a drill forbids.
func (f *clusterFrame) menuItemLines(items []menuItem) []screenLine {
	var lines []screenLine
	for _, item := range items {
		if item.faultVerb != "" && f.drill.HidesRootCauses() && !drill.LearnerMayInjectFault(item.faultVerb) {
			continue
		}
		if item.command != "" {
			lines = append(lines, screenLine{objectName: item.command, tableCells: []string{item.command, item.description}})
		} else if submenu := f.menuItemLines(item.submenu); len(submenu) > 0 {
			label := item.submenuTitle + submenuSuffix
			lines = append(lines, screenLine{objectName: label, tableCells: []string{label, item.description}, submenu: submenu})
		}
	}
	return lines
}

// openMenu shows a menu of commands with their descriptions.
func (c *Cockpit) openMenu(title string, entries []screenLine) {
	c.openPage = &page{title: title, parent: c.openPage, keyContext: contextMenuPage, render: func(_ *clusterFrame, width int) []screenLine {
		return alignColumns(slices.Clone(entries), width)
	}}
}

// submenuSuffix marks a menu entry that opens a submenu.
const submenuSuffix = " ..."

// pickMenuEntry runs the selected menu command or opens its submenu. Tab copies the command to the prompt instead.
func (c *Cockpit) pickMenuEntry(key string) {
	switch e := c.openPage.selected(); {
	case e == nil: // no entry matches the filter
	case e.action != nil:
		e.action()
	case len(e.submenu) > 0:
		c.openMenu(c.openPage.title+": "+strings.TrimSuffix(e.objectName, submenuSuffix), e.submenu)
	case key == "tab":
		c.openPage = nil
		c.openPrompt(e.objectName)
	default:
		c.partitionSides, c.openPage = map[string]int{}, nil
		c.runCommand(c.wrapInAdminSSH(e.objectName))
	}
}

// wrapInAdminSSH wraps kubectl and etcdctl commands in ssh, so that they run on the admin machine even if the prompt is
// on another one.
func (c *Cockpit) wrapInAdminSSH(command string) string {
	machine, _ := c.session.Shell().CurrentMachineAndDir()
	program, _, _ := strings.Cut(command, " ")
	if machine == spec.AdminMachineName || program != "kubectl" && program != "etcdctl" {
		return command
	}
	return "ssh admin " + printable.ShellQuote(command)
}

// cyclePartitionSide moves the selected machine to side 1 of a network partition, then to side 2, then to neither.
func (c *Cockpit) cyclePartitionSide() {
	r := c.selectedRow()
	if !r.isMachine {
		c.statusMessage = "x marks machines: select one with the arrow keys"
		return
	}
	side := (c.partitionSides[r.name] + 1) % 3
	c.partitionSides[r.name] = side
	if side == 0 {
		c.statusMessage = r.name + " is no longer marked"
		return
	}
	next := "side 2"
	if side == 2 {
		next = "unmark"
	}
	c.statusMessage = fmt.Sprintf("%s is on side %d (x: %s). b separates the sides or breaks them all.", r.name, side, next)
}

// machinesByPartitionSide returns the marked machines of each side. If only one side has any, it is returned first.
func (c *Cockpit) machinesByPartitionSide() (one, two []string) {
	var sides [3][]string
	for _, m := range c.currentFrame().machines {
		sides[c.partitionSides[m.Name]] = append(sides[c.partitionSides[m.Name]], m.Name)
	}
	if len(sides[1]) == 0 {
		return sides[2], nil
	}
	return sides[1], sides[2]
}
