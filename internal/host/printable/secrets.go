package printable

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Hidden stands in a text for what may be a secret.
const Hidden = "(hidden)"

// secretShapes match the secrets that can be told from other text. The group is the secret itself.
var secretShapes = []*regexp.Regexp{
	regexp.MustCompile(`(?i)[A-Z2-7]{52}(?:/|%2F)([A-Z2-7]{8,26})`), // an enrollment token ends in the CA's hash and the secret
	regexp.MustCompile(`(?i)AGE-SECRET-KEY-(?:PQ-)?1([0-9A-Z]{8,})`),
	regexp.MustCompile(`PRIVATE KEY-----((?:\\[nr]|\\u000d|[\sA-Za-z0-9+/=]){16,})`),
	// A URL's password, but not its port and path. Taken for a file, the URL has lost a slash.
	regexp.MustCompile(`[a-z0-9]:/+[^\s:/"\[]*:(\d+|\d*[^\s"\d/?][^\s"]*)@`),
	regexp.MustCompile(`(?i)(?:\b|aws_)(?:password|passwd|pwd|secret|token|signature|sig|accountkey|secret_?(?:access_?)?key)=([^\s&;"]+)`),
	regexp.MustCompile(`(?:hooks\.slack\.com/\w+|/api/webhooks|/webhookb2)/([^\s"]+)`),
}

// loginShape matches a login such as user:password@host. Many a text has that form, so only whole words of the command line count.
var loginShape = regexp.MustCompile(`^(?:--[\w-]+=)?[\w.-]+:([^\s/]\S*)@\S+$`)

// placeholder matches what stands for a secret in a help, such as PASSWORD.
var placeholder = regexp.MustCompile(`^(PASSWORD|SECRET|TOKEN|KEY)(\W*$|@HOST)`)

// shortestSecret keeps ordinary words from being hidden.
const shortestSecret = 4

// SecretsIn returns the secrets in the words of a command line. An error may repeat one without what gives it its shape.
func SecretsIn(words []string) (secrets []string) {
	for _, word := range words {
		for _, shape := range append(slices.Clip(secretShapes), loginShape) {
			for _, match := range shape.FindAllStringSubmatch(word, -1) {
				if secret := match[1]; len(secret) >= shortestSecret && !placeholder.MatchString(secret) {
					quoted := strconv.Quote(secret)
					secrets = append(secrets, secret, quoted[1:len(quoted)-1])
				}
			}
		}
	}
	return secrets
}

// WithoutSecrets hides in an error or a log line the known secrets, and whatever has the shape of a secret.
func WithoutSecrets(text string, known ...string) string {
	for _, shape := range secretShapes {
		for _, at := range slices.Backward(shape.FindAllStringSubmatchIndex(text, -1)) {
			if !placeholder.MatchString(text[at[2]:at[3]]) {
				text = text[:at[2]] + Hidden + text[at[3]:]
			}
		}
	}
	for _, secret := range known {
		text = strings.ReplaceAll(text, secret, Hidden)
	}
	return text
}
