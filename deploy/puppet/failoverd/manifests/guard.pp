# @summary The guard beside a MySQL server of failoverd::database, with a certificate that you made.
#
# @param endpoints  The watchers, as host:port.
# @param ca         The source of the CA's certificate, such as puppet:///modules/site/ca.crt.
# @param cert       The source of the certificate from "failoverd tls cert --role guard --name SERVER".
# @param key        The source of its key.
# @param data       MySQL's data directory.
# @api private
class failoverd::guard (
  Array[String[1], 1] $endpoints,
  String[1] $ca,
  String[1] $cert,
  String[1] $key,
  String[1] $data,
) {
  $sources = { '/etc/failoverd/guard-ca.crt' => $ca, '/etc/failoverd/guard.crt' => $cert, '/etc/failoverd/guard.key' => $key }
  $sources.each |String $file, String $from| {
    file { $file:
      source    => $from,
      owner     => 'root',
      group     => 'root',
      mode      => '0600',
      show_diff => false,
      require   => Package[$failoverd::package],
      before    => File['/etc/failoverd/guard.env'],
    }
  }
  file { '/etc/failoverd/guard.env':
    content => @("END"),
      FAILOVERD_ENDPOINTS=${endpoints.join(',')}
      FAILOVERD_CA=/etc/failoverd/guard-ca.crt
      FAILOVERD_CERT=/etc/failoverd/guard.crt
      FAILOVERD_KEY=/etc/failoverd/guard.key
      | END
    mode    => '0644',
  }

  $drop_ins = '/etc/systemd/system/failoverd-guard.service.d'
  if $data != '/var/lib/mysql' {
    exec { "mkdir -p ${drop_ins}":
      creates => $drop_ins,
      path    => ['/usr/bin', '/bin'],
    }
    -> file { "${drop_ins}/datadir.conf":
      content => "[Service]\nExecStart=\nExecStart=failoverd guard --datadir \"${data}\"\n",
      mode    => '0644',
    }
    if $failoverd::start {
      exec { 'systemd reads the drop-in of the guard':
        command     => 'systemctl daemon-reload',
        path        => ['/usr/bin', '/bin'],
        refreshonly => true,
        subscribe   => File["${drop_ins}/datadir.conf"],
        notify      => Service['failoverd-guard'],
      }
    }
  }

  if $failoverd::start {
    service { 'failoverd-guard':
      ensure    => running,
      enable    => true,
      subscribe => File[$sources.keys + ['/etc/failoverd/guard.env']],
    }
  } else {
    exec { 'systemctl enable failoverd-guard':
      unless  => 'systemctl is-enabled failoverd-guard',
      path    => ['/usr/bin', '/bin'],
      require => File['/etc/failoverd/guard.env'],
    }
  }
}
