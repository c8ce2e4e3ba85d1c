package notify

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/wneessen/go-mail"

	"github.com/failoverd/failoverd/internal/host/cause"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/dial"
)

// sendMail sends a notice by SMTP. Each address gets a message of its own, so that one which fails keeps it from nobody else. It skips
// the addresses in n.mailed, and adds those that the server takes.
func (t Target) sendMail(ctx context.Context, n Notice) (answer string, err error) {
	defer func() {
		if answer = t.redact(answer); err != nil {
			err = errors.New(t.redact(cause.Plain(err).Error()))
		}
	}()
	to, err := config.ParseMail(t.URL)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*answerTimeout)
	defer cancel()
	var encrypted bool
	client, err := newMailClient(ctx, to, &encrypted)
	if err != nil {
		return "", err
	}
	if err := client.DialWithContext(ctx); err != nil {
		_, network := errors.AsType[net.Error](err)
		_, certificate := errors.AsType[*tls.CertificateVerificationError](err)
		if !network && !certificate && !encrypted && !to.NoTLS && !to.ImplicitTLS {
			return "", fmt.Errorf("%v. For a relay without TLS and login, add &tls=off to the URL", err)
		}
		return "", err
	}
	defer client.Close()
	var refused, deferred []error
	for _, address := range to.To {
		if n.mailed[address] {
			continue
		}
		message := mailOf(n)
		if err := errors.Join(message.From(to.From), message.To(address)); err != nil {
			return "", err
		}
		err := client.Send(message)
		if failed, is := errors.AsType[*mail.SendError](err); is && failed.Reason == mail.ErrSMTPRcptTo && failed.ErrorCode()/100 == 5 {
			refused = append(refused, err)
		} else if err != nil {
			deferred = append(deferred, err)
		} else if n.mailed != nil {
			n.mailed[address] = true
		}
	}
	if len(deferred) > 0 {
		return "", deferred[0]
	}
	switch len(refused) {
	case len(to.To):
		return "", refused[0]
	case 0:
		return "the mail server took it", nil
	}
	return fmt.Sprintf("the mail server took it for %d of %d addresses: %v", len(to.To)-len(refused), len(to.To), refused[0]), nil
}

// newMailClient returns a client whose connection ends with ctx. It sets encrypted when TLS is agreed.
func newMailClient(ctx context.Context, to config.Mail, encrypted *bool) (*mail.Client, error) {
	secure := &tls.Config{ServerName: to.Host, MinVersion: tls.VersionTLS12,
		VerifyConnection: func(tls.ConnectionState) error { *encrypted = true; return nil }}
	if to.CA != "" {
		pem, err := os.ReadFile(to.CA)
		if secure.RootCAs = x509.NewCertPool(); !secure.RootCAs.AppendCertsFromPEM(pem) {
			return nil, errors.Join(errors.New("the file of ca has no certificate"), err)
		}
	}
	options := []mail.Option{mail.WithPort(to.Port), mail.WithTimeout(answerTimeout), mail.WithTLSConfig(secure),
		mail.WithDialContextFunc(func(dialing context.Context, network, addr string) (net.Conn, error) {
			link, err := dial.Dialer{Timeout: connectTimeout}.DialContext(dialing, network, addr)
			if err != nil {
				return nil, err
			}
			if context.AfterFunc(ctx, func() { link.Close() }); to.ImplicitTLS {
				return tls.Client(link, secure), nil
			}
			return link, nil
		})}
	// A login is always encrypted. Servers offer NTLM and CRAM-MD5 also for accounts that cannot use them, and no second method is tried.
	method := mail.WithOpportunisticSMTPAuth(mail.SMTPAuthPlain, mail.SMTPAuthLogin, mail.SMTPAuthSCRAMSHA256, mail.SMTPAuthSCRAMSHA1,
		mail.SMTPAuthCramMD5, mail.SMTPAuthNTLM)
	if to.ImplicitTLS { // the library does not know that such a connection is encrypted, and would find no method
		options, method = append(options, mail.WithSSL()), mail.WithSMTPAuth(mail.SMTPAuthPlain)
	} else if to.NoTLS {
		options = append(options, mail.WithTLSPolicy(mail.NoTLS))
	}
	if to.User != "" {
		options = append(options, method, mail.WithUsername(to.User), mail.WithPassword(to.Password))
	}
	return mail.NewClient(to.Host, options...)
}

// mailOf returns the message without its addresses. The end of an incident is a reply to its beginning.
func mailOf(n Notice) *mail.Msg {
	id := func(action string) string {
		return fmt.Sprintf("%.12x.%s@failoverd.invalid", sha256.Sum256([]byte(n.Key)), action)
	}
	message, tag := mail.NewMsg(mail.WithNoDefaultUserAgent()), n.Severity
	message.SetMessageIDWithValue(id(n.Action))
	if n.Action == resolve {
		tag = "resolved"
		message.SetGenHeader(mail.HeaderInReplyTo, "<"+id(trigger)+">")
		message.SetGenHeader(mail.HeaderReferences, "<"+id(trigger)+">")
	}
	message.Subject(fmt.Sprintf("[failoverd %s] %s", tag, strings.Join(strings.Fields(n.Subject), " ")))
	message.SetGenHeader("Auto-Submitted", "auto-generated")
	message.SetDateWithValue(n.At)
	message.SetBodyString(mail.TypeTextPlain, strings.TrimSpace(strings.Join(append(n.lines(), n.Link), "\n\n"))+"\n")
	return message
}
