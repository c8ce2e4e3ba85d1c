package s3

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/failoverd/failoverd/testenv"
)

// Strict is versitygw, an S3 service as a process of its own that keeps its data in a directory. What S3
// promises and a service in this process does not, it does: wrong checksums are refused, the conditions of multipart
// completions are kept, and objects are locked if asked for.
type Strict struct {
	Endpoint  string // http://host:port, for path-style requests
	Bucket    string
	Region    string
	AccessKey string
	SecretKey string
	// Log is the file that the service writes to.
	Log string

	program *testenv.Program
}

// ErrNoStrict says that there is no versitygw here and that it could not be built: a reason to skip a test.
var ErrNoStrict = errors.New("no strict S3 service to be had")

// versitygw is the program and the version that is built, as the go command names them.
const (
	versitygw        = "github.com/versity/versitygw/cmd/versitygw"
	versitygwVersion = "v1.8.0"
)

// NewStrict starts the service with its data in dir, which must exist; a second one may follow there after Close.
// With locks, the objects of its bucket have versions and can be locked. The program is the one that
// FAILOVERD_VERSITYGW names, or one that the go command builds into the cache once, which takes minutes.
// progress may be nil. The error is ErrNoStrict when there is no program, or when dir is on a file system without
// extended attributes: with a directory for them instead, it loses updates of racing If-Match writers.
func NewStrict(ctx context.Context, dir string, locks bool, progress func(string)) (*Strict, error) {
	return NewStrictAt(ctx, "127.0.0.1", dir, locks, progress)
}

// NewStrictAt serves on a free port of an address of this machine, for clients in network namespaces.
func NewStrictAt(ctx context.Context, host, dir string, locks bool, progress func(string)) (*Strict, error) {
	path, err := findVersitygw(ctx, progress)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoStrict, err)
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return nil, err
	}
	addr := listener.Addr().String()
	listener.Close()
	s := &Strict{Endpoint: "http://" + addr, Bucket: "failoverd", Region: "us-east-1",
		AccessKey: "strict-key", SecretKey: "strict-secret", Log: filepath.Join(dir, "versitygw.log")}
	iam := filepath.Join(dir, "iam")
	if err := os.MkdirAll(iam, 0o700); err != nil {
		return nil, err
	}
	args := []string{"--port", addr, "--region", s.Region, "--keep-alive", "--quiet", "--iam-dir", iam, "posix"}
	for _, sub := range []struct{ flag, dir string }{{"--versioning-dir", "versions"}, {"", "data"}} {
		path := filepath.Join(dir, sub.dir)
		if err := os.MkdirAll(path, 0o755); err != nil {
			return nil, err
		}
		if sub.flag != "" {
			args = append(args, sub.flag)
		}
		args = append(args, path)
	}
	s.program = testenv.NewProgram("versitygw", s.Log, path, args...)
	s.program.Become(path, "ROOT_ACCESS_KEY="+s.AccessKey, "ROOT_SECRET_KEY="+s.SecretKey)
	if err := s.Start(ctx); err != nil {
		if strings.Contains(err.Error(), "xattr") {
			err = fmt.Errorf("%w: %w", ErrNoStrict, err)
		}
		return nil, err
	}
	if err := s.createBucket(ctx, locks); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// URL names a prefix of the bucket, which may be empty, as the configuration of failoverd does.
func (s *Strict) URL(prefix string) string {
	return "s3://" + s.Bucket + "/" + prefix + "?region=" + s.Region + "&endpoint=" + s.Endpoint + "&pathStyle=true"
}

// Start runs the service again after Kill, with the data kept, and returns when it answers.
func (s *Strict) Start(ctx context.Context) error {
	if err := s.program.Start(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		if s.answers(ctx) {
			return nil
		}
		if !s.program.Running() {
			return fmt.Errorf("versitygw ended: %s", strings.TrimSpace(s.program.Output()))
		}
		select {
		case <-ctx.Done():
			s.Kill()
			return fmt.Errorf("versitygw does not answer: %w", context.Cause(ctx))
		case <-tick.C:
		}
	}
}

// answers says whether it speaks HTTP, whatever it says.
func (s *Strict) answers(ctx context.Context) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.Endpoint, nil)
	if err != nil {
		return false
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	response.Body.Close()
	return true
}

// Kill ends the service with SIGKILL, in the midst of whatever it does.
func (s *Strict) Kill() { s.program.Kill() }

// Close ends the service. Its directory is the caller's.
func (s *Strict) Close() { s.Kill() }

// AddUser makes a user who may do nothing until a policy says so. The name is the access key, too.
func (s *Strict) AddUser(ctx context.Context, name, secret string) error {
	cmd := exec.CommandContext(ctx, s.program.Path(), "admin", "--access", s.AccessKey, "--secret", s.SecretKey, "--region", s.Region,
		"--endpoint-url", s.Endpoint, "create-user", "--access", name, "--secret", secret, "--role", "user")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("make the user %s: %w: %s", name, err, out)
	}
	return nil
}

// SetPolicy replaces the bucket's policy, which is JSON as AWS defines it.
func (s *Strict) SetPolicy(ctx context.Context, policy string) error {
	_, err := s.client().PutBucketPolicy(ctx, &sdk.PutBucketPolicyInput{Bucket: &s.Bucket, Policy: &policy})
	return err
}

func (s *Strict) client() *sdk.Client {
	return sdk.New(sdk.Options{BaseEndpoint: aws.String(s.Endpoint), Region: s.Region, UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider(s.AccessKey, s.SecretKey, "")})
}

func (s *Strict) createBucket(ctx context.Context, locks bool) error {
	in := &sdk.CreateBucketInput{Bucket: &s.Bucket}
	if locks {
		in.ObjectLockEnabledForBucket = aws.Bool(true)
	}
	if _, err := s.client().CreateBucket(ctx, in); err != nil && !strings.Contains(err.Error(), "BucketAlreadyOwnedByYou") {
		return fmt.Errorf("create bucket: %w", err)
	}
	return nil
}

// findVersitygw returns the path of the program, which one process at a time builds if need be.
func findVersitygw(ctx context.Context, progress func(string)) (string, error) {
	if path := os.Getenv("FAILOVERD_VERSITYGW"); path != "" {
		return exec.LookPath(path)
	}
	return testenv.GoProgram(ctx, versitygw, versitygwVersion, progress)
}
