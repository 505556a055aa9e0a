package controlplane

// InstallerFieldManager is the field manager with which ksim itself creates objects. Neither an API server nor kubectl gives notices for
// such requests, because the user has not made them.
const InstallerFieldManager = "ksim-installer"
