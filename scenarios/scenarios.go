// Package scenarios embeds the library of built-in scenarios and topologies. README.md lists them.
//
// To load and run one from Go, use the package at the module's root.
package scenarios

import "embed"

// Files holds one folder of scenario YAML files per topic, plus the topologies, and the causes and complaints of generated
// incidents.
//
//go:embed */*.yaml
var Files embed.FS
