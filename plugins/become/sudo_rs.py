# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs tasks through sudo-rs with a password."""

from __future__ import annotations

DOCUMENTATION = r"""
name: sudo_rs
short_description: Run tasks as another user with sudo-rs
version_added: "0.4.0"
author: The Warren authors (@warren)
description:
  - Works like P(ansible.builtin.sudo#become), and also recognizes the password prompt and the
    errors of sudo-rs, which is C(sudo) on Ubuntu 25.10 and later.
  - sudo-rs shows the prompt as C([sudo:) I(PROMPT)C(] Password:). Before version 2.22, ansible-core
    waits for it until the task times out.
  - C(warren init) sets C(ansible_become_method) to this plugin for the hosts that need it.
options:
  become_user:
    description: The user to become.
    default: root
    ini:
      - {section: privilege_escalation, key: become_user}
    env:
      - name: ANSIBLE_BECOME_USER
    vars:
      - name: ansible_become_user
    keyword:
      - name: become_user
  become_exe:
    description: The program to run.
    default: sudo
    ini:
      - {section: privilege_escalation, key: become_exe}
    env:
      - name: ANSIBLE_BECOME_EXE
    vars:
      - name: ansible_become_exe
    keyword:
      - name: become_exe
  become_flags:
    description: The options for the program.
    default: -H -S -n
    ini:
      - {section: privilege_escalation, key: become_flags}
    env:
      - name: ANSIBLE_BECOME_FLAGS
    vars:
      - name: ansible_become_flags
    keyword:
      - name: become_flags
  become_pass:
    description: The password.
    env:
      - name: ANSIBLE_BECOME_PASS
    vars:
      - name: ansible_become_password
      - name: ansible_become_pass
  sudo_chdir:
    description: The directory to change to before the program runs.
    type: string
    vars:
      - name: ansible_sudo_chdir
"""

from ansible.plugins.become import sudo


class BecomeModule(sudo.BecomeModule):  # type: ignore[misc] # Ansible has no type hints.
    """Ansible's sudo plugin, with the messages of sudo-rs."""

    name = "warren.core.sudo_rs"
    fail = (*sudo.BecomeModule.fail, "Authentication failed, try again.")
    missing = (*sudo.BecomeModule.missing, "interactive authentication is required")

    def check_password_prompt(self, b_output: bytes) -> bool:
        """Finds the prompt, at the start of a line or as sudo-rs wraps it."""
        return bool(super().check_password_prompt(b_output.replace(b"[sudo: ", b"")))
