package flagtable

import (
	"encoding/csv"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"

	"ksim/sim/api/quantity"
)

// Models the flag types of spf13/pflag and component-base/cli/flag (v0.34). Leaves out: the syntax of --reserved-memory.

// IsBool reports whether the flag may be given without a value.
func (f Flag) IsBool() bool { return f.Type == "bool" || f.Type == "version" }

// IsList reports whether the flag's values add up if it is given more than once.
func (f Flag) IsList() bool {
	switch f.Type {
	case "strings", "stringArray", "stringToString", "mapStringString", "mapStringBool", "colonSeparatedMultimapStringString":
		return true
	}
	return false
}

// Parse returns the canonical form of a value, such as "1m0s" for "60s", or the error of the real flag's parser.
func (f Flag) Parse(text string) (string, error) {
	switch f.Type {
	case "version":
		if text == "raw" || strings.HasPrefix(text, "v") {
			return text, nil
		}
		fallthrough
	case "bool":
		value, err := strconv.ParseBool(text)
		return strconv.FormatBool(value), err
	case "int", "int32":
		value, err := strconv.ParseInt(text, 0, bitSize(f.Type))
		return strconv.FormatInt(value, 10), err
	case "Level":
		value, err := strconv.ParseUint(text, 10, 31)
		return strconv.FormatUint(value, 10), err
	case "float", "float32":
		value, err := strconv.ParseFloat(text, bitSize(f.Type))
		return strconv.FormatFloat(value, 'g', -1, bitSize(f.Type)), err
	case "duration":
		value, err := time.ParseDuration(text)
		return value.String(), err
	case "quantity":
		value, err := quantity.Parse(text)
		return value.String(), err
	case "strings":
		if text == "" {
			return "", nil
		}
		values, err := csv.NewReader(strings.NewReader(text)).Read()
		return strings.Join(values, ","), err
	}
	return text, f.check(text)
}

func bitSize(typ string) int {
	if strings.HasSuffix(typ, "32") {
		return 32
	}
	return 64
}

// check validates a value of a type that has no canonical form.
func (f Flag) check(text string) error {
	if text == "" {
		return nil
	}
	switch f.Type {
	case "ip":
		if _, err := netip.ParseAddr(strings.TrimSpace(text)); err != nil {
			return fmt.Errorf("failed to parse IP: %q", text)
		}
	case "validIP":
		if _, err := netip.ParseAddr(text); err != nil {
			return fmt.Errorf("%q is not a valid IP address", text)
		}
	case "ipport":
		_, addressErr := netip.ParseAddr(text)
		if _, err := netip.ParseAddrPort(text); err != nil && addressErr != nil {
			return fmt.Errorf("%q is not in a valid format (ip or ip:port): %w", text, err)
		}
	case "portRange":
		_, err := utilnet.ParsePortRange(text)
		return err
	case "stringToString":
		if !strings.Contains(text, "=") {
			return fmt.Errorf("%s must be formatted as key=value", text)
		}
	case "mapStringString", "mapStringBool", "vmodule":
		for pair := range strings.SplitSeq(text, ",") {
			if err := f.checkPair(pair); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f Flag) checkPair(pair string) error {
	separator := "="
	if f.Name == "eviction-hard" || f.Name == "eviction-soft" {
		separator = "<"
	}
	key, value, isPair := strings.Cut(pair, separator)
	switch {
	case pair == "" || f.Name == "runtime-config": // --runtime-config accepts keys without a value
	case f.Type == "vmodule" && !isPair:
		return fmt.Errorf("%q does not have the pattern=N format", pair)
	case f.Type == "vmodule":
		if _, err := strconv.ParseUint(value, 10, 31); err != nil {
			return fmt.Errorf("parsing verbosity in %q: %w", pair, err)
		}
	case f.Type == "mapStringBool" && !isPair:
		return errors.New("malformed pair, expect string=bool")
	case f.Type == "mapStringBool":
		if _, err := strconv.ParseBool(strings.TrimSpace(value)); err != nil {
			return fmt.Errorf("invalid value of %s: %s, err: %w", key, value, err)
		}
	case !isPair:
		return errors.New("malformed pair, expect string" + separator + "string")
	}
	return nil
}
