# @summary A watcher. With files of yours; the very first start needs --bootstrap, by hand. failoverd::enroll is the short way.
#
# @param configuration  The content of watcher.yaml, as in docs/configuration.md.
class failoverd::watcher (
  Hash $configuration,
) {
  include failoverd

  failoverd::part { 'watcher':
    unit          => 'failoverd-watcher',
    configuration => $configuration,
  }
}
