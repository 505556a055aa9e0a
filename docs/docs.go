// Package docs embeds the documentation in this directory so that other packages can display it. Its tests check that
// the documents are up to date.
package docs

import "embed"

// Files holds the Markdown documents and their images, such as play.md and guide/01-cluster.md.
//
//go:embed *.md *.svg guide/*.md
var Files embed.FS // read-only
