name: Bug
description: failoverd did something wrong, or failed to do something
body:
  - type: markdown
    attributes:
      value: Look at docs/known-faults.md first. For a vulnerability, follow SECURITY.md instead.
  - type: textarea
    id: happened
    attributes:
      label: What happened, and what did you expect?
      description: Give the commands, their output, and the time in UTC.
    validations:
      required: true
  - type: dropdown
    id: harm
    attributes:
      label: What did it cost?
      options: [Data was lost or is wrong, Writes stopped, A task cannot be done, A false alarm or wrong advice, Something else]
  - type: input
    id: versions
    attributes:
      label: Versions
      description: The output of `failoverd version`, MySQL's version and vendor, and the operating system.
    validations:
      required: true
  - type: textarea
    id: report
    attributes:
      label: The archive of `failoverd report`
      description: Run it as root on the host with the fault. It names your hosts, accounts and tables, so read it before you attach it.
