package notify

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"io"
	"mime"
	"net"
	"net/http/httptest"
	"net/mail"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// mailbox is the backend of an SMTP server that has one account, and no address gone@. It defers full@, and offers a
// method of login that does not work.
type mailbox chan string

func (m mailbox) NewSession(*smtp.Conn) (smtp.Session, error) { return m, nil }
func (mailbox) Reset()                                        {}
func (mailbox) Logout() error                                 { return nil }
func (mailbox) Mail(string, *smtp.MailOptions) error          { return nil }
func (mailbox) AuthMechanisms() []string                      { return []string{"CRAM-MD5", sasl.Plain} }

func (mailbox) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, user, password string) error {
		if user != "ops" || password != "pass/word" {
			return errors.New("bad login with " + password)
		}
		return nil
	}), nil
}

func (mailbox) Rcpt(to string, _ *smtp.RcptOptions) error {
	if strings.HasPrefix(to, "full@") {
		return &smtp.SMTPError{Code: 452, Message: "try again later"}
	}
	if strings.HasPrefix(to, "gone@") {
		return &smtp.SMTPError{Code: 550, Message: "no such user"}
	}
	return nil
}

func (m mailbox) Data(r io.Reader) error {
	text, err := io.ReadAll(r)
	m <- string(text)
	return err
}

func TestMailReachesAnSMTPServerOnlyOverVerifiedTLS(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	secure, ca := &tls.Config{Certificates: certified.TLS.Certificates}, filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certified.Certificate().Raw}), 0o600))
	box := make(mailbox, 9)
	serve := func(startTLS, implicit *tls.Config) string {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		server := smtp.NewServer(box)
		if server.TLSConfig = startTLS; implicit != nil {
			listener = tls.NewListener(listener, implicit)
		}
		go server.Serve(listener)
		t.Cleanup(func() { server.Close() })
		return listener.Addr().String() + "?from=db@example.com&to=gone@example.com,dba+db@example.com"
	}
	submission, smtps, relay := serve(secure, nil), serve(nil, secure), serve(nil, nil)
	for address, failure := range map[string]string{
		"smtp://ops:pass%2Fword@" + submission + "&ca=" + ca: "",
		"smtps://ops:pass%2Fword@" + smtps + "&ca=" + ca:     "",
		"smtp://" + relay + "&tls=off":                       "",
		"smtp://" + relay:                                    "add &tls=off",
		"smtp://" + submission:                               "unknown authority",
		"smtp://ops:guessed@" + submission + "&ca=" + ca:     "bad login with (secret)",
		"smtp://ops:guessed@" + relay + "&tls=off":           "without a login",
		"smtp://ops:pass/word@" + submission:                 "%2F",
	} {
		answer, err := Target{URL: address, Format: "email"}.post(t.Context(), nil,
			Notice{Key: "k", Action: resolve, Subject: "größe\r\nBcc: x@example.com", Do: "Nothing."}, time.Now())
		if failure != "" {
			assert.ErrorContains(t, err, failure)
			assert.Empty(t, box, address)
			continue
		}
		require.NoError(t, err, address)
		assert.Regexp(t, "1 of 2 addresses.*gone@example.com", answer)
		text := <-box
		got, err := mail.ReadMessage(strings.NewReader(text))
		require.NoError(t, err)
		subject, _ := new(mime.WordDecoder).DecodeHeader(got.Header.Get("Subject"))
		assert.Equal(t, "[failoverd resolved] größe Bcc: x@example.com", subject)
		assert.Equal(t, "<dba+db@example.com>", got.Header.Get("To"))
		assert.Contains(t, text, "Nothing.")
	}
}

func TestDeferredRecipientKeepsTheMailFromNobodyAndRepeatsItToNobody(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	box := make(mailbox, 9)
	server := smtp.NewServer(box)
	go server.Serve(listener)
	defer server.Close()
	target := Target{Format: "email",
		URL: "smtp://" + listener.Addr().String() + "?tls=off&from=db@example.com&to=a@example.com,full@example.com,b@example.com"}
	var q retryQueue
	for range 3 {
		_, err := target.post(t.Context(), nil, Notice{Key: "k", Action: trigger, mailed: q.mailed(1, 0)}, time.Now())
		require.ErrorContains(t, err, "try again later")
		q.markFailed(1, 0, 0, time.Now())
	}
	require.Len(t, box, 2)
	assert.Contains(t, <-box, "To: <a@example.com>")
	assert.Contains(t, <-box, "To: <b@example.com>")
}
