package hostctl

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim/hardware"
)

// Models openssl x509, verify, rsa, pkey and dgst (OpenSSL 3.0) on the certificates and keys that ksim writes: subject,
// issuer, dates, alternative names, usage, and whether a key belongs to a certificate. Leaves out: the numbers of keys and
// signatures; a modulus is derived from the key's identifier.

// opensslCommand describes one of openssl's commands. valueOptions and boolOptions are space-separated lists.
type opensslCommand struct {
	name, valueOptions, boolOptions string
	run                             func(*opensslCall) int
}

func opensslCommands() []opensslCommand {
	return []opensslCommand{
		{"x509", "-in -out -checkend -ext -checkhost -checkip -CA -CAkey -CAserial -signkey -key -days -set_serial -extfile -extensions " +
			"-copy_extensions", "-noout -dates -startdate -enddate -subject -issuer -serial -text -modulus -pubkey -fingerprint -req " +
			"-CAcreateserial -sha256", (*opensslCall).x509},
		{"req", "-key -keyout -out -subj -in -newkey -config -addext -days -extensions",
			"-new -x509 -nodes -noenc -noout -text -subject -modulus -pubkey -verify -batch -sha256", (*opensslCall).req},
		{"verify", "-CAfile -untrusted -verify_hostname -verify_ip", "-verbose", (*opensslCall).verify},
		{"s_client", "-connect -servername -CAfile", "-showcerts", (*opensslCall).connect},
		{"genrsa", "-out", "-traditional", (*opensslCall).genrsa},
		{"genpkey", "-out -algorithm -pkeyopt", "", (*opensslCall).genrsa},
		{"rsa", "-in -out -outform", "-noout -modulus -pubin -pubout -check", (*opensslCall).rsa},
		{"pkey", "-in -out -outform", "-noout -pubin -pubout -check", (*opensslCall).rsa},
		{"dgst", "", "-sha256 -md5 -hex", (*opensslCall).digest},
		{"sha256", "", "-hex", (*opensslCall).digest},
		{"md5", "", "-hex", (*opensslCall).digest},
	}
}

// opensslCall is a parsed openssl command line.
type opensslCall struct {
	*programCall
	optionValues   map[string]string // the value of each option; "yes" if it takes none
	optionsInOrder []string          // the options in the order given
	addext         []string          // the values of -addext, which may be repeated
	operands       []string
}

func openssl(c *programCall) int {
	var names []string
	for _, command := range opensslCommands() {
		names = append(names, command.name)
		if len(c.Args) < 2 || c.Args[1] != command.name {
			continue
		}
		call := &opensslCall{programCall: c, optionValues: map[string]string{}}
		for args := c.Args[2:]; len(args) > 0; args = args[1:] {
			option := strings.Replace(args[0], "--", "-", 1)
			switch {
			case !strings.HasPrefix(option, "-"):
				call.operands = append(call.operands, args[0])
				continue
			case slices.Contains(strings.Fields(command.valueOptions), option) && len(args) > 1:
				args = args[1:]
				call.optionValues[option] = args[0]
			case slices.Contains(strings.Fields(command.valueOptions), option):
				return c.Failf(1, "%s: Option %s needs a value\n%[1]s: Use -help for summary.", command.name, option)
			case slices.Contains(strings.Fields(command.boolOptions), option):
				call.optionValues[option] = "yes"
			default:
				return c.Refusef(1, "openssl %s: %s is not modelled by ksim; there are %s", command.name, option,
					strings.TrimSpace(command.valueOptions+" "+command.boolOptions))
			}
			call.optionsInOrder = append(call.optionsInOrder, option)
			if option == "-addext" {
				call.addext = append(call.addext, args[0])
			}
		}
		return call.runWithOutput(command.run)
	}
	if len(c.Args) > 1 && !isUnmodeledOpenSSLCommand(c.Args[1]) {
		return c.Failf(1, `Invalid command '%s'; type "help" for a list.`, c.Args[1])
	}
	return c.Refusef(1, "openssl: ksim has openssl %s", strings.Join(names, ", "))
}

// unmodeledOpenSSLCommands are the commands of the real openssl that ksim lacks.
const unmodeledOpenSSLCommands = `-h --h -help --help asn1parse base64 ca ciphers cmp cms crl crl2pkcs7 dhparam dsa dsaparam ec ecparam enc
	engine errstr fipsinstall gendsa help info kdf list mac nseq ocsp passwd pkcs12 pkcs7 pkcs8 pkeyparam pkeyutl prime rand rehash rsautl
	s_server s_time sess_id smime speed spkac srp storeutl ts version`

// opensslAlgorithm matches digest names and the prefixes of cipher names. openssl accepts any digest or cipher as a command.
var opensslAlgorithm = regexp.MustCompile(`(?i)^(rsa-|ssl3-)?(md[45]|md5-sha1|sha[23]?-?(1|224|256|384|512)([-/]2..)?|sm3)$|` +
	`^(aes|aria|bf|blake2|blowfish|camellia|cast|chacha20|des|id-|rc[24]|ripemd|rmd160|seed|shake|sm4|whirlpool)`)

// isUnmodeledOpenSSLCommand reports whether name is a command of the real openssl that ksim lacks. This includes no-NAME, which tests whether
// the command NAME exists.
func isUnmodeledOpenSSLCommand(name string) bool {
	return slices.Contains(strings.Fields(unmodeledOpenSSLCommands), name) || opensslAlgorithm.MatchString(name) ||
		strings.HasPrefix(name, "no-")
}

// runWithOutput runs a command. With -out, all that the command prints goes to that file.
func (c *opensslCall) runWithOutput(run func(*opensslCall) int) int {
	switch c.optionValues["-out"] {
	case "", "-", "/dev/stdout":
		return run(c)
	case "/dev/stderr":
		c.Stdout = c.Stderr
		return run(c)
	}
	var output bytes.Buffer
	stdout := c.Stdout
	c.Stdout = &output
	status := run(c)
	c.Stdout = stdout
	if output.Len() == 0 && (status != 0 || c.Args[1] == "req") { // req opens the file only when it has something to write
		return status
	}
	return max(status, c.finish(c.write(c.optionValues["-out"], output.Bytes())))
}

// printFieldsAndEncoding prints the parts of a certificate or request that the options ask for, and then its encoding unless -noout is given.
func (c *opensslCall) printFieldsAndEncoding(found hardware.Certificate, encoded []byte) {
	c.printRequestedFields(found)
	if !c.has("-noout") {
		c.Printf("%s", encoded)
	}
}

func (c *opensslCall) has(option string) bool { return c.optionValues[option] != "" }

// finish prints err, if any, and returns the exit status.
func (c *opensslCall) finish(err error) int {
	if err != nil {
		return c.Failf(1, "%v", err)
	}
	return 0
}

// read returns the contents of a file, or of standard input if file is "".
func (c *opensslCall) read(file, what string) ([]byte, error) {
	if file == "" || file == "/dev/stdin" {
		return []byte(c.Stdin.ReadAll(c.Proc)), nil
	}
	text, err := c.Env.Machine.Disk().ReadFile(c.Env.PathOnMachine(file))
	if len(text) == 0 && isOpenSSLSystemFile(file) {
		return nil, notModeled("the file " + file)
	}
	if err != nil {
		return nil, fmt.Errorf("Could not open file or uri for loading %s from %s: No such file or directory", what, file)
	}
	return text, nil
}

// isOpenSSLSystemFile reports whether the openssl or ca-certificates package installs the file on a real machine. In ksim, these files are
// missing or empty.
func isOpenSSLSystemFile(file string) bool {
	return slices.Contains([]string{"/etc/ssl/openssl.cnf", "/usr/lib/ssl/openssl.cnf", "/etc/ssl/certs/ca-certificates.crt"}, file)
}

func (c *opensslCall) readCertificates(file, what string) (hardware.Certificates, error) {
	text, err := c.read(file, what)
	if err != nil {
		return nil, err
	}
	list, err := hardware.ParseCertificates(text)
	if err != nil {
		return nil, fmt.Errorf("Could not read %s from %s\nUnable to load %[1]s", what, cmp.Or(file, "<stdin>"))
	}
	return list, nil
}

func (c *opensslCall) readPrivateKey(file, what string) (hardware.KeyID, error) {
	text, err := c.read(file, what)
	if err != nil {
		return "", err
	}
	key, err := hardware.ParsePrivateKey(text)
	if err != nil {
		return "", fmt.Errorf("Could not read %s from %s", what, cmp.Or(file, "<stdin>"))
	}
	return key, nil
}

// write writes a result to a file.
func (c *opensslCall) write(file string, text []byte) error {
	mode := hardware.DefaultFileMode
	if bytes.Contains(text, []byte("PRIVATE KEY-----")) {
		mode = hardware.PrivateFileMode
	}
	if c.Env.Machine.Disk().WriteWithMode(c.Env.PathOnMachine(file), hardware.FileBytes(text), mode) != nil {
		return fmt.Errorf("Can't open \"%s\" for writing, No such file or directory", file)
	}
	return nil
}

func (c *opensslCall) x509() int {
	if c.has("-req") {
		return c.finish(c.signRequest())
	}
	list, err := c.readCertificates(c.optionValues["-in"], "certificate")
	if err != nil {
		return c.finish(err)
	}
	found := list[0]
	if c.has("-signkey") || c.has("-key") || c.has("-CA") { // sign an existing certificate again
		return c.finish(c.signAndWrite(found))
	}
	c.printRequestedFields(found)
	if c.has("-checkend") {
		seconds, err := strconv.Atoi(c.optionValues["-checkend"])
		if err != nil {
			return c.Failf(1, "x509: Can't parse \"%s\" as a number", c.optionValues["-checkend"])
		}
		remaining := found.NotAfter.Unix() - c.Env.Machine.Clock().Now().Unix() // in seconds, because a time.Duration ends at 292 years
		if !found.NotAfter.IsZero() && remaining <= int64(seconds) {
			c.Printf("Certificate will expire\n")
			return 1
		}
		c.Printf("Certificate will not expire\n")
		return 0
	}
	if !c.has("-noout") {
		c.Printf("%s", found.PEM())
	}
	return 0
}

// distinguishedName formats a subject or issuer. Go's x509 package, which kubeadm uses, puts the organizations first.
func distinguishedName(subject string) string {
	name, organizations := hardware.Certificate{Subject: subject}.NameAndOrganizations()
	var parts []string
	for _, organization := range organizations {
		parts = append(parts, "O = "+organization)
	}
	if strings.HasPrefix(name, "kube") || strings.HasPrefix(name, "system:") {
		return strings.Join(append(parts, "CN = "+name), ", ")
	}
	return strings.Join(append([]string{"CN = " + name}, parts...), ", ") // CN comes first, as users usually write it in openssl req -subj
}

// modulus returns a fake 2048-bit RSA modulus in hexadecimal, derived from the key's identifier.
func modulus(key hardware.KeyID) string {
	var digits strings.Builder
	for i := range 8 {
		fmt.Fprintf(&digits, "%X", sha256.Sum256(append([]byte(key), byte(i))))
	}
	return digits.String()
}

// printRequestedFields prints the parts of a certificate or request that the options ask for.
func (c *opensslCall) printRequestedFields(found hardware.Certificate) {
	const date = "Jan _2 15:04:05 2006 GMT"
	begin, end := found.NotBefore.UTC().Format(date), found.NotAfter.UTC().Format(date)
	if found.NotAfter.IsZero() {
		end = "Dec 31 23:59:59 9999 GMT" // RFC 5280: no well-defined expiration date
	}
	for _, option := range c.optionsInOrder {
		switch option {
		case "-dates":
			c.Printf("notBefore=%s\nnotAfter=%s\n", begin, end)
		case "-startdate":
			c.Printf("notBefore=%s\n", begin)
		case "-enddate":
			c.Printf("notAfter=%s\n", end)
		case "-subject":
			c.Printf("subject=%s\n", distinguishedName(found.Subject))
		case "-issuer":
			c.Printf("issuer=%s\n", distinguishedName(found.Issuer))
		case "-serial":
			digits := fmt.Sprintf("%X", found.SerialNumber())
			c.Printf("serial=%s%s\n", strings.Repeat("0", len(digits)%2), digits)
		case "-modulus":
			c.Printf("Modulus=%s\n", modulus(found.Key))
		case "-pubkey":
			c.Printf("%s", hardware.PublicKeyPEM(found.Key))
		case "-fingerprint":
			sum := fmt.Sprintf("%x", sha256.Sum256(found.PEM()))
			if c.has("-sha256") {
				c.Printf("sha256 Fingerprint=%s\n", hardware.KeyID(sum).ColonSeparatedHex())
			} else {
				c.Printf("SHA1 Fingerprint=%s\n", hardware.KeyID(sum[:40]).ColonSeparatedHex())
			}
		case "-checkhost", "-checkip":
			kind, negation := "Hostname", ""
			if option == "-checkip" {
				kind = "IP"
			}
			name := c.optionValues[option]
			if option == "-checkhost" {
				name = asDNSName(name)
			}
			if found.VerifyHostname(name) != nil {
				negation = " NOT"
			}
			c.Printf("%s %s does%s match certificate\n", kind, c.optionValues[option], negation)
		case "-ext":
			if text := formatExtensions(found, "", c.optionValues[option]); text != "" {
				c.Printf("%s", text)
			} else {
				c.Failf(0, "No extensions in certificate")
			}
		case "-text":
			c.showText(found, begin, end)
		}
	}
}

func (c *opensslCall) showText(found hardware.Certificate, begin, end string) {
	const key = "        Subject Public Key Info:\n            Public Key Algorithm: rsaEncryption\n                Public-Key: (2048 bit)\n"
	if c.Args[1] == "req" && !c.has("-x509") {
		c.Printf("Certificate Request:\n    Data:\n        Version: 1 (0x0)\n        Subject: %s\n"+key+
			"        Attributes:\n            Requested Extensions:\n%s", distinguishedName(found.Subject),
			formatExtensions(found, "                ", "subjectAltName"))
		return
	}
	c.Printf("Certificate:\n    Data:\n        Version: 3 (0x2)\n        Serial Number: %d (%#[1]x)\n"+
		"        Signature Algorithm: sha256WithRSAEncryption\n        Issuer: %s\n        Validity\n            Not Before: %s\n"+
		"            Not After : %s\n        Subject: %s\n"+key+"        X509v3 extensions:\n%s"+
		"    Signature Algorithm: sha256WithRSAEncryption\n",
		found.SerialNumber(), distinguishedName(found.Issuer), begin, end, distinguishedName(found.Subject),
		formatExtensions(found, "            ", ""))
}

// formatExtensions formats the extensions whose names are in the comma-separated list only, or all if it is "".
func formatExtensions(found hardware.Certificate, indent, only string) string {
	var text strings.Builder
	add := func(name, title string, values ...string) {
		if len(values) > 0 && (only == "" || slices.Contains(strings.Split(only, ","), name)) {
			fmt.Fprintf(&text, "%sX509v3 %s\n%[1]s    %[3]s\n", indent, title, strings.Join(values, ", "))
		}
	}
	keyUsage := []string{"Digital Signature", "Key Encipherment"}
	if found.IsCA {
		keyUsage = append(keyUsage, "Certificate Sign")
	}
	add("keyUsage", "Key Usage: critical", keyUsage...)
	var usage []string
	if found.Usage&hardware.ServerAuth != 0 {
		usage = append(usage, "TLS Web Server Authentication")
	}
	if found.Usage&hardware.ClientAuth != 0 {
		usage = append(usage, "TLS Web Client Authentication")
	}
	if found.Usage&hardware.OtherUsage != 0 {
		usage = append(usage, "(a usage other than TLS)") // ksim does not store which
	}
	add("extendedKeyUsage", "Extended Key Usage: ", usage...)
	add("basicConstraints", "Basic Constraints: critical", "CA:"+strings.ToUpper(strconv.FormatBool(found.IsCA)))
	if found.IsCA {
		add("subjectKeyIdentifier", "Subject Key Identifier: ", found.Key.ColonSeparatedHex())
	}
	if found.IssuerKey != found.Key {
		add("authorityKeyIdentifier", "Authority Key Identifier: ", found.IssuerKey.ColonSeparatedHex())
	}
	names, ips := found.DNSNamesAndIPs()
	for i := range names {
		names[i] = "DNS:" + names[i]
	}
	for _, ip := range ips {
		if ip == "::1" {
			ip = "0:0:0:0:0:0:0:1"
		}
		names = append(names, "IP Address:"+ip)
	}
	add("subjectAltName", "Subject Alternative Name: ", names...)
	return text.String()
}

func (c *opensslCall) verify() int {
	options := hardware.VerifyOptions{Now: c.Env.Machine.Clock().Now(),
		Host: cmp.Or(asDNSName(c.optionValues["-verify_hostname"]), c.optionValues["-verify_ip"])}
	var intermediates hardware.Certificates
	var err error
	if file := c.optionValues["-CAfile"]; file != "" {
		if options.Roots, err = c.readCertificates(file, "certificate"); err != nil {
			if isOpenSSLSystemFile(file) {
				return c.finish(err)
			}
			return c.Failf(1, "Error loading file %s", file)
		}
	}
	if file := c.optionValues["-untrusted"]; file != "" {
		if intermediates, err = c.readCertificates(file, "untrusted certificates"); err != nil {
			return c.finish(err)
		}
	}
	if len(c.operands) == 0 {
		c.operands = []string{""}
	}
	status := 0
	for _, file := range c.operands {
		list, err := c.readCertificates(file, "certificate file")
		if err != nil {
			status = c.Failf(2, "%v", err)
			continue
		}
		if err := append(list[:1], intermediates...).Verify(options); err != nil {
			code, why := verifyErrorCode(err, list[0], options.Now)
			status = c.Failf(2, "%s\nerror %d at 0 depth lookup: %s\nerror %s: verification failed", distinguishedName(list[0].Subject), code,
				why, cmp.Or(file, "stdin"))
		} else {
			c.Printf("%s: OK\n", cmp.Or(file, "stdin"))
		}
	}
	return status
}

// verifyErrorCode returns OpenSSL's number and text for an error of Certificates.Verify.
func verifyErrorCode(err error, found hardware.Certificate, now time.Time) (int, string) {
	switch {
	case errors.Is(err, hardware.ErrCertificateExpired) && now.Before(found.NotBefore):
		return 9, "certificate is not yet valid"
	case errors.Is(err, hardware.ErrCertificateExpired):
		return 10, "certificate has expired"
	case !errors.Is(err, hardware.ErrUnknownAuthority):
		return 62, "hostname mismatch"
	case found.Key == found.IssuerKey:
		return 18, "self-signed certificate"
	}
	return 20, "unable to get local issuer certificate"
}

// rsa implements openssl rsa and pkey.
func (c *opensslCall) rsa() int {
	var key hardware.KeyID
	var err error
	if c.has("-pubin") {
		var text []byte
		if text, err = c.read(c.optionValues["-in"], "public key"); err == nil {
			keys, _ := hardware.ParsePublicKeys(text)
			if len(keys) == 0 || !bytes.Contains(text, []byte("PUBLIC KEY")) {
				return c.Failf(1, "Could not read public key from %s", cmp.Or(c.optionValues["-in"], "<stdin>"))
			}
			key = keys[0]
		}
	} else {
		key, err = c.readPrivateKey(c.optionValues["-in"], "private key")
	}
	if err != nil {
		return c.finish(err)
	}
	c.printRequestedFields(hardware.Certificate{Key: key})
	isRSA := c.Args[1] == "rsa"
	if c.has("-check") && isRSA {
		c.Printf("RSA key ok\n")
	} else if c.has("-check") {
		c.Printf("Key is valid\n")
	}
	if c.has("-noout") {
		return 0
	}
	if isRSA {
		c.Failf(0, "writing RSA key")
	}
	text := hardware.PrivateKeyPEM(key)
	if strings.EqualFold(c.optionValues["-outform"], "der") {
		text = []byte(key) // kubeadm's --discovery-token-ca-cert-hash is the SHA-256 of these bytes
	} else if c.has("-pubin") || c.has("-pubout") {
		text = hardware.PublicKeyPEM(key)
	}
	c.Printf("%s", text)
	return 0
}

// digest implements openssl dgst, sha256 and md5.
func (c *opensslCall) digest() int {
	if len(c.operands) == 0 {
		c.operands = []string{""}
	}
	for _, file := range c.operands {
		text, err := c.read(file, "data")
		switch {
		case err != nil:
			return c.Failf(1, "%s: No such file or directory", file)
		case c.Args[1] == "md5" || c.has("-md5"):
			c.Printf("MD5(%s)= %x\n", cmp.Or(file, "stdin"), md5.Sum(text))
		default:
			c.Printf("SHA2-256(%s)= %x\n", cmp.Or(file, "stdin"), sha256.Sum256(text))
		}
	}
	return 0
}
