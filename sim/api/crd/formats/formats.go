// Package formats checks the string formats that the schema of a custom resource can name, such as date-time or ipv4.
//
// It does the work of kube-openapi's strfmt package, which compiles its regular expressions at every process start.
// Start reading at IsValid.
package formats

import (
	"encoding/base64"
	"fmt"
	"net/mail"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	netutils "k8s.io/utils/net"
)

// Models the string formats of schemas (kube-openapi pkg/validation/strfmt, apiextensions-apiserver
// pkg/apiserver/validation/formats.go, v0.37).

// IsValid reports whether text has the format. Like an API server, it accepts any text for a format that it does not know.
func IsValid(format, text string) bool {
	switch name := strings.ReplaceAll(format, "-", ""); name {
	case "uri":
		_, err := url.ParseRequestURI(text)
		return err == nil
	case "email":
		address, err := mail.ParseAddress(text)
		return err == nil && address.Address != ""
	case "hostname":
		return isHostname(text)
	case "ipv4":
		return netutils.ParseIPSloppy(text) != nil && strings.Contains(text, ".")
	case "ipv6":
		address, err := netip.ParseAddr(text)
		return err == nil && address.Is6() && address.Zone() == ""
	case "cidr":
		_, _, err := netutils.ParseCIDRSloppy(text)
		return err == nil
	case "mac":
		return isMAC(text)
	case "byte":
		_, err := base64.StdEncoding.DecodeString(text)
		return err == nil && text != "" && !strings.ContainsAny(text, "\r\n")
	case "date":
		_, err := time.Parse(time.DateOnly, text)
		return err == nil
	case "datetime":
		date, clock, _ := strings.Cut(strings.ToLower(text), "t")
		return IsValid("date", date) && matches(`([01]\d|2[0-3]):[0-5]\d:[0-5]\d(.\d+)?(z|[+-]\d\d:\d\d)`, clock)
	case "duration":
		_, err := ParseDuration(text)
		return err == nil
	case "uuid":
		return isUUID(text, "[[:xdigit:]]", "[[:xdigit:]]")
	case "uuid3":
		return isUUID(text, "3", "[[:xdigit:]]")
	case "uuid4", "uuid5":
		return isUUID(text, strings.TrimPrefix(name, "uuid"), "[89abAB]")
	case "bsonobjectid":
		return matches(`[[:xdigit:]]{24}`, text)
	case "isbn":
		return isISBN10(text) || isISBN13(text)
	case "isbn10":
		return isISBN10(text)
	case "isbn13":
		return isISBN13(text)
	case "creditcard":
		return isCreditCard(text)
	case "ssn":
		return matches(`\d{3}[- ]\d\d[- ]\d{4}`, text)
	case "hexcolor":
		return matches(`#?([[:xdigit:]]{3}){1,2}`, text)
	case "rgbcolor":
		const channel = `\s*([1-9]?\d|1\d\d|2[0-4]\d|25[0-5])\s*`
		return matches(`rgb\(`+channel+","+channel+","+channel+`\)`, text)
	}
	return true
}

// matches reports whether the pattern matches the whole text.
func matches(pattern, text string) bool {
	return regexp.MustCompile("^(?:" + pattern + ")$").MatchString(text)
}

func isUUID(text, version, variant string) bool {
	return matches(`[[:xdigit:]]{8}-?[[:xdigit:]]{4}-?`+version+`[[:xdigit:]]{3}-?`+variant+`[[:xdigit:]]{3}-?[[:xdigit:]]{12}`, text)
}

// isMAC reports whether text is a hardware address of 6, 8 or 20 bytes, as package net parses them.
func isMAC(text string) bool {
	const pair, quad = `[[:xdigit:]]{2}`, `[[:xdigit:]]{4}`
	digits := strings.NewReplacer(":", "", "-", "", ".", "").Replace(text)
	return slices.Contains([]int{6, 8, 20}, len(digits)/2) && matches(pair+`((:`+pair+`)+|(-`+pair+`)+)|`+quad+`(\.`+quad+`)+`, text)
}

// isHostname follows strfmt, in which a name without dots can have a hyphen only as its second character.
func isHostname(text string) bool {
	labels := strings.Split(text, ".")
	if len(text) > 255 || slices.ContainsFunc(labels, func(label string) bool { return len(label) > 63 }) {
		return false
	}
	const letter = `[0-9\pS\pL]`
	if len(labels) == 1 {
		return matches(letter+"-?"+letter+"*", text)
	}
	return matches("("+letter+"+(-+"+letter+`+)*\.)+\pL{2,}`, text)
}

func withoutSeparators(text string) string {
	return strings.Join(strings.Fields(strings.ReplaceAll(text, "-", " ")), "")
}

func isISBN10(text string) bool {
	text = withoutSeparators(text)
	sum := 0
	for i, digit := range text {
		value := int(digit - '0')
		if digit == 'X' {
			value = 10
		}
		sum += (i + 1) * value
	}
	return matches(`\d{9}[\dX]`, text) && sum%11 == 0
}

func isISBN13(text string) bool {
	text = withoutSeparators(text)
	sum := 0
	for i, digit := range text {
		sum += int(digit-'0') * (1 + 2*(i%2))
	}
	return matches(`\d{13}`, text) && sum%10 == 0
}

// isCreditCard checks the issuer's prefix, the length and the Luhn checksum.
func isCreditCard(text string) bool {
	digits := slices.DeleteFunc([]rune(text), func(r rune) bool { return !unicode.IsDigit(r) })
	sum := 0
	for i, digit := range digits {
		value := int(digit - '0')
		if (len(digits)-i)%2 == 0 {
			value = 2*value/10 + 2*value%10
		}
		sum += value
	}
	const issuers = `4\d{12}(\d{3})?|5[1-5]\d{14}|6(011|5\d\d)\d{12}|3[47]\d{13}|3(0[0-5]|[68]\d)\d{11}|(2131|1800|35\d{3})\d{11}`
	return matches(issuers, string(digits)) && sum%10 == 0
}

// ParseDuration parses a duration in Go's notation, or with units in words, such as "3 days".
func ParseDuration(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	units := []struct {
		word          string
		abbreviations []string
		length        time.Duration
	}{
		{"nano", []string{"ns"}, time.Nanosecond},
		{"micro", []string{"us", "µs"}, time.Microsecond},
		{"milli", []string{"ms"}, time.Millisecond},
		{"sec", []string{"s"}, time.Second},
		{"min", []string{"m"}, time.Minute},
		{"hour", []string{"h", "hr"}, time.Hour},
		{"day", []string{"d"}, 24 * time.Hour},
		{"week", []string{"w", "wk"}, 7 * 24 * time.Hour},
	}
	var total time.Duration
	found := false
	for _, term := range regexp.MustCompile(`(\d+)\s*([a-zµ]+)`).FindAllStringSubmatch(strings.ToLower(text), -1) {
		count, err := strconv.Atoi(term[1])
		if err != nil {
			return 0, err
		}
		for _, unit := range units {
			if strings.HasPrefix(term[2], unit.word) || slices.Contains(unit.abbreviations, term[2]) {
				total += time.Duration(count) * unit.length
				found = true
			}
		}
	}
	if !found {
		return 0, fmt.Errorf("unable to parse %s as duration", text)
	}
	return total, nil
}
