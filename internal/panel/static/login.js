// This script leaves the login page once the browser has a session: somebody has logged in in another tab, or a watcher that
// has just started has read its journal.
setInterval(() => {
  fetch('/login', { method: 'HEAD', redirect: 'manual', signal: AbortSignal.timeout(5000) }).then(answer => {
    if (answer.type === 'opaqueredirect') location.reload()
  }, () => {})
}, 1000)
