package hostctl

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim/hardware"
)

// Models openssl x509 (OpenSSL 3.0) on the certificates that ksim writes: subject, issuer and validity dates. Leaves
// out: all other certificate fields.

func openssl(c *programCall) int {
	command := ""
	if len(c.Args) > 1 {
		command = c.Args[1]
	}
	switch {
	case command == "genrsa" || command == "genpkey":
		return genrsa(c)
	case command == "req":
		return opensslReq(c)
	case command != "x509":
		return c.Failf(1, "openssl: ksim has openssl x509, req, genrsa and genpkey")
	case slices.Contains(c.Args, "-req"):
		return signCertificateRequest(c)
	}
	var shown []string
	file := ""
	within := -1
	silent := false
	for args := c.Args[2:]; len(args) > 0; args = args[1:] {
		switch option := args[0]; {
		case option == "-in" && len(args) > 1:
			args = args[1:]
			file = args[0]
		case option == "-checkend" && len(args) > 1:
			args = args[1:]
			within, _ = strconv.Atoi(args[0])
		case option == "-noout":
			silent = true
		case slices.Contains([]string{"-dates", "-startdate", "-enddate", "-subject", "-issuer", "-text"}, option):
			shown = append(shown, option)
		default:
			return c.Failf(1, "openssl x509: %s is not modelled by ksim; there are -in -noout -dates -startdate -enddate "+
				"-subject -issuer -text -checkend", option)
		}
	}
	text := ""
	if file == "" {
		text = c.Stdin.ReadAll(c.Proc)
	} else if data, err := c.Env.Machine.Disk().ReadFile(c.Env.PathOnMachine(file)); err == nil {
		text = string(data)
	} else {
		return c.Failf(1, "Could not open file or uri for loading certificate from %s: No such file or directory", file)
	}
	found, err := hardware.ParseCertificate([]byte(text))
	if err != nil {
		return c.Failf(1, "Could not read certificate from %s\nUnable to load certificate", file)
	}
	showCertificate(c, found, shown)
	status := 0
	if left := found.NotAfter.Sub(c.Env.Machine.Clock().Now()); within >= 0 {
		says := "Certificate will not expire"
		if !found.NotAfter.IsZero() && left < time.Duration(within)*time.Second {
			says, status = "Certificate will expire", 1
		}
		c.Printf("%s\n", says)
	}
	if !silent {
		c.Printf("%s", text)
	}
	return status
}

func showCertificate(c *programCall, found hardware.Certificate, shown []string) {
	name := func(of string) string {
		return "CN = " + strings.NewReplacer("serialNumber=", "serialNumber = ", "O=", "O = ").Replace(of)
	}
	const date = "Jan _2 15:04:05 2006 GMT"
	begin, end := found.NotBefore.UTC().Format(date), found.NotAfter.UTC().Format(date)
	if found.NotAfter.IsZero() {
		end = "Dec 31 23:59:59 9999 GMT" // RFC 5280: no well-defined expiration date
	}
	for _, what := range shown {
		switch what {
		case "-dates":
			c.Printf("notBefore=%s\nnotAfter=%s\n", begin, end)
		case "-startdate":
			c.Printf("notBefore=%s\n", begin)
		case "-enddate":
			c.Printf("notAfter=%s\n", end)
		case "-subject":
			c.Printf("subject=%s\n", name(found.Subject))
		case "-issuer":
			c.Printf("issuer=%s\n", name(found.Issuer))
		case "-text":
			c.Printf("Certificate:\n    Data:\n        Version: 3 (0x2)\n        Issuer: %s\n        Validity\n"+
				"            Not Before: %s\n            Not After : %s\n        Subject: %s\n", name(found.Issuer), begin, end,
				name(found.Subject))
			c.Failf(0, "openssl: other certificate fields are not modelled by ksim")
		}
	}
}
