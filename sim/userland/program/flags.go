package program

import (
	"errors"

	"github.com/spf13/pflag"
)

// ParseFlags parses arguments into flags. On failure it prints an error and returns false. An undefined flag is reported
// as not modeled.
func (c *Call) ParseFlags(flags *pflag.FlagSet, args []string) bool {
	flags.Usage = func() {}
	err := flags.Parse(args)
	unknown, isUnknown := errors.AsType[*pflag.NotExistError](err)
	switch {
	case err == nil:
		return true
	case isUnknown && unknown.GetSpecifiedShortnames() != "":
		c.Refusef(1, "%s: the option -%s is not modelled by ksim", c.Args[0], unknown.GetSpecifiedName())
	case isUnknown:
		c.Refusef(1, "%s: the option --%s is not modelled by ksim", c.Args[0], unknown.GetSpecifiedName())
	default:
		c.Failf(1, "%s: %v", c.Args[0], err)
	}
	return false
}
