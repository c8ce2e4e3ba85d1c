# @summary Keeps a product in a mode. Declare it on one watcher, once the product's servers have enrolled.
#
# @param product   The product.
# @param mode      auto lets failoverd act by itself. With observe it only watches.
# @param identity  Your copy of the backups' identity, from Hiera: the content of /etc/failoverd/identity.txt. The first mode auto needs it.
class failoverd::mode (
  Pattern[/\A[\w.-]+\z/] $product,
  Enum['auto', 'observe'] $mode = 'auto',
  Optional[Variant[String[1], Sensitive[String[1]]]] $identity = undef,
) {
  $set = "failoverd mode ${product} ${mode} --yes"

  # Unlike a command, the environment is in no log and no list of processes.
  exec { 'failoverd mode':
    command     => if $identity { "printenv IDENTITY_COPY | ${set} --identity -" } else { $set },
    environment => if $identity { ["IDENTITY_COPY=${identity.unwrap}"] } else { [] },
    unless      => "failoverd status ${product} --output json | grep -Eq '\"mode\": *\"${mode}\"'",
    path        => ['/usr/local/bin', '/usr/bin', '/bin'],
    provider    => shell,
    timeout     => 600,
  }
  Exec <| title == 'failoverd enroll' |> -> Exec['failoverd mode']
}
