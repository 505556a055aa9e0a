package main

import (
	"compress/gzip"
	_ "embed"
	"fmt"
	"io"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"ksim/internal/host/version"
	"ksim/internal/ui/cli"
)

// compressedLicenseNotices holds the compressed license notices of Go and of every linked module. TestLicensesAreComplete checks the
// file, and rewrites it with -update.
//
//go:embed licenses.txt.gz
var compressedLicenseNotices string

func newVersionCommand(s *cli.Streams) *cobra.Command {
	var showLicenses bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Long: `Print ksim's version and the Go version it was built with.

--licenses prints the licenses and copyright notices of all software that the
program contains: Go itself and every library.`,
		Example: `  # What else is in the program, and under which licenses
  $ ksim version --licenses`,
		Args:              cli.CheckArgs,
		ValidArgsFunction: cli.CompleteArgs,
		RunE: func(*cobra.Command, []string) error {
			if showLicenses {
				return printLicenses(s.Out)
			}
			fmt.Fprintf(s.Out, "ksim %s, %s %s/%s\n", version.Current(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
			return nil
		},
	}
	cmd.Flags().BoolVar(&showLicenses, "licenses", false, "print the licenses of everything that the program contains")
	return cmd
}

func printLicenses(w io.Writer) error {
	text, err := gzip.NewReader(strings.NewReader(compressedLicenseNotices))
	if err != nil {
		return err
	}
	_, err = io.Copy(w, text)
	return err
}
