// Package systemd models a machine's init system: services start at boot, are restarted when they exit, and are stopped
// at shutdown.
//
// Models systemd's service manager (systemd.service(5), systemd.unit(5), v255): the Exec commands, oneshot services,
// Restart, the start limit, TimeoutStopSec, enabling and masking by symbolic links, swap in /etc/fstab, and the need for
// daemon-reload after a unit file changes. Leaves out: ordering and most dependencies between units, cgroups, and unit
// types other than services. Settings and units that are left out give a notice. Unlike in systemd, a manual start
// resets the start limit.
//
// A service that an administrator stopped stays stopped until it is started or the machine reboots. Unit files are
// ordinary files on the machine's disk.
//
// The manager is driven by callbacks in the machine's scope.
//
// Start reading at Manager.
package systemd
