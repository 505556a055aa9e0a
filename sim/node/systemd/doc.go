// Package systemd models a machine's init system: services start at boot, are restarted when they exit, and are stopped
// at shutdown.
//
// Models systemd's service manager (systemd.service(5), systemd.unit(5), v252): ExecStart, Restart, RestartSec, the
// start limit, TimeoutStopSec, enabling units, and the need for daemon-reload after a unit file changes. Leaves out:
// ordering and dependencies between units, sockets, timers, cgroups, and unit types other than services.
//
// A service has at most one process. A service that an administrator stopped stays stopped until it is started or the
// machine reboots. Unit files are ordinary files on the machine's disk.
//
// The manager is driven by callbacks in the machine's scope.
//
// Start reading at Manager.
package systemd
