package hostctl

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim/hardware"
)

// Models openssl genrsa, genpkey, req -new and x509 -req (OpenSSL 3.0): the steps by which a user obtains a
// certificate. Leaves out: interactive prompts, configuration files, extensions, and key validation.

// opensslOptionsByCommand maps each openssl command to two space-separated lists: the options that take a value, and those that do
// not.
var opensslOptionsByCommand = map[string][2]string{
	"genrsa":  {"-out", "-traditional"},
	"genpkey": {"-out -algorithm -pkeyopt", ""},
	"req":     {"-key -keyout -out -subj -in -newkey -config -addext", "-new -nodes -noout -text -subject -verify -batch"},
	"x509":    {"-in -CA -CAkey -CAserial -out -days -set_serial", "-req -CAcreateserial -sha256"},
}

// parseSSLArgs parses the options of an openssl command; genrsa also accepts a key size in bits. On failure it prints
// an error and returns false.
func parseSSLArgs(c *programCall, command string) (given map[string]string, ok bool) {
	given = map[string]string{}
	for args := c.Args[2:]; len(args) > 0; args = args[1:] {
		known := opensslOptionsByCommand[command]
		switch option := args[0]; {
		case slices.Contains(strings.Fields(known[0]), option) && len(args) > 1:
			given[option], args = args[1], args[1:]
		case slices.Contains(strings.Fields(known[1]), option):
			given[option] = "yes"
		case strings.Trim(option, "0123456789") == "" && command == "genrsa":
		default:
			c.Failf(1, "openssl %s: %s is not modelled by ksim; there are %s", command, option,
				strings.TrimSpace(known[0]+" "+known[1]))
			return nil, false
		}
	}
	return given, true
}

// writeOpenSSLOutput writes a command's result to the -out file, or to standard output if to is empty.
func writeOpenSSLOutput(c *programCall, to string, text []byte) int {
	if to == "" {
		c.Printf("%s", text)
		return 0
	}
	if c.Env.Machine.Disk().WriteFile(c.Env.PathOnMachine(to), text) != nil {
		return c.Failf(1, "Can't open \"%s\" for writing, No such file or directory", to)
	}
	return 0
}

// newPrivateKey returns a random private key that is not yet tied to any subject.
func newPrivateKey(c *programCall) []byte {
	random := c.Proc.Kernel().Rand("openssl")
	return hardware.PrivateKeyPEM(strconv.FormatUint(random.Uint64(), 36))
}

func genrsa(c *programCall) int {
	given, ok := parseSSLArgs(c, c.Args[1])
	if !ok {
		return 1
	}
	return writeOpenSSLOutput(c, given["-out"], newPrivateKey(c))
}

func opensslReq(c *programCall) int {
	given, ok := parseSSLArgs(c, "req")
	if !ok {
		return 1
	}
	if given["-new"] == "" && given["-newkey"] == "" {
		return showCertificateRequest(c, given)
	}
	subject, err := parseSubject(given["-subj"])
	if err != "" {
		return c.Failf(1, "%s", err)
	}
	if key := given["-key"]; key != "" {
		if !c.Env.Machine.Disk().Exists(c.Env.PathOnMachine(key)) {
			return c.Failf(1, "Could not open file or uri for loading private key from %s: No such file or directory", key)
		}
	} else if status := writeOpenSSLOutput(c, cmp.Or(given["-keyout"], "privkey.pem"), newPrivateKey(c)); status != 0 {
		return status
	}
	return writeOpenSSLOutput(c, given["-out"], hardware.CertificateRequestPEM(subject))
}

// parseSubject parses a subject such as /CN=alice/O=dev. On failure it returns an error message.
func parseSubject(text string) (subject, message string) {
	if text == "" {
		return "", "openssl req: ksim asks no questions; name the subject with -subj, as in -subj \"/CN=alice/O=dev\""
	}
	if text[0] != '/' {
		return "", "req: subject name is expected to be in the format /type0=value0/type1=value1/type2=... where " +
			"characters may be escaped by \\. This name is not in that format: '" + text + "'"
	}
	name := ""
	var groups []string
	for _, part := range strings.Split(text[1:], "/") {
		switch key, value, _ := strings.Cut(part, "="); key {
		case "CN":
			name = value
		case "O":
			groups = append(groups, value)
		}
	}
	return hardware.CertificateSubject(name, groups), ""
}

func showCertificateRequest(c *programCall, given map[string]string) int {
	text, status := readOpenSSLInput(c, given["-in"], "certificate request")
	if status != 0 {
		return status
	}
	subject, err := hardware.ParseCertificateRequest(text)
	if err != nil {
		return c.Failf(1, "Unable to load X509 request")
	}
	shown := strings.ReplaceAll(subject, "O=", "O = ")
	if given["-subject"] != "" {
		c.Printf("subject=CN = %s\n", shown)
	}
	if given["-text"] != "" {
		c.Printf("Certificate Request:\n    Data:\n        Version: 1 (0x0)\n        Subject: CN = %s\n", shown)
	}
	if given["-noout"] == "" {
		c.Printf("%s", text)
	}
	return 0
}

func readOpenSSLInput(c *programCall, file, what string) (text []byte, status int) {
	if file == "" {
		return []byte(c.Stdin.ReadAll(c.Proc)), 0
	}
	text, err := c.Env.Machine.Disk().ReadFile(c.Env.PathOnMachine(file))
	if err != nil {
		return nil, c.Failf(1, "Could not open file or uri for loading %s from %s: No such file or directory", what, file)
	}
	return text, 0
}

// signCertificateRequest implements openssl x509 -req, which signs a certificate request with a CA.
func signCertificateRequest(c *programCall) int {
	given, ok := parseSSLArgs(c, "x509")
	if !ok {
		return 1
	}
	text, status := readOpenSSLInput(c, given["-in"], "certificate request")
	if status != 0 {
		return status
	}
	subject, err := hardware.ParseCertificateRequest(text)
	if err != nil {
		return c.Failf(1, "Unable to load X509 request")
	}
	text, status = readOpenSSLInput(c, given["-CA"], "CA certificate")
	if status != 0 {
		return status
	}
	authority, err := hardware.ParseCertificate(text)
	if err != nil {
		return c.Failf(1, "Could not read CA certificate from %s", given["-CA"])
	}
	if given["-CAkey"] != "" {
		_, status = readOpenSSLInput(c, given["-CAkey"], "CA private key")
		if status != 0 {
			return status
		}
	}
	days, err := strconv.Atoi(cmp.Or(given["-days"], "30"))
	if err != nil {
		return c.Failf(1, "x509: Can't parse \"%s\" as a number", given["-days"])
	}
	c.Failf(0, "Certificate request self-signature ok\nsubject=CN = %s", strings.ReplaceAll(subject, "O=", "O = "))
	made := hardware.Certificate{Subject: subject, Issuer: authority.Subject, NotBefore: c.Env.Machine.Clock().Now(),
		NotAfter: c.Env.Machine.Clock().Now().Add(time.Duration(days) * 24 * time.Hour)}
	return writeOpenSSLOutput(c, given["-out"], made.PEM())
}
