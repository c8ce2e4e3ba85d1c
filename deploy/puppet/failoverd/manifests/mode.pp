# @summary Keeps a product in a mode. Declare it on one watcher, once the product's servers have enrolled.
#
# @param product   The product.
# @param mode      auto lets failoverd act by itself. With observe it only watches.
# @param identity  Your copy of the backups' identity, from Hiera: the content of /etc/failoverd/identity.txt. The first mode auto needs it.
class failoverd::mode (
  Pattern[/\A[\w.-]+\z/] $product,
  Enum['auto', 'observe'] $mode = 'auto',
  Optional[Sensitive[String[1]]] $identity = undef,
) {
  $set = "failoverd mode ${product} ${mode} --yes"
  $copy = '/run/failoverd-identity.copy'

  # A file's content stays Sensitive, and so out of reports and PuppetDB. An exec's environment would not.
  file { $copy:
    ensure    => if $identity { 'file' } else { 'absent' },
    content   => $identity,
    owner     => 'root',
    group     => 'root',
    mode      => '0600',
    backup    => false,
    show_diff => false,
  }
  -> exec { 'failoverd mode':
    command  => if $identity { "${set} --identity - <${copy}" } else { $set },
    unless   => "failoverd status ${product} --output json | grep -Eq '\"mode\": *\"${mode}\"'",
    path     => ['/usr/local/bin', '/usr/bin', '/bin'],
    provider => shell,
    timeout  => 600,
  }
  Exec <| title == 'failoverd enroll' |> -> Exec['failoverd mode']
}
