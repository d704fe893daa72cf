"""The `Client` methods for secrets and configs.

A secret's value appears only in the request. Responses contain the values of configs, but never
those of secrets.
"""

from collections.abc import Sequence
from datetime import timedelta

from warren.client.calls.rpc import RpcCalls
from warren.model.secrets import ConfigSpec, KeyLock, SecretSpec
from warren.model.views import (
    AutolockView,
    ConfigApplied,
    ConfigView,
    SecretApplied,
    SecretKeysView,
    SecretView,
)


class SecretCalls(RpcCalls):
    """Manages secrets, configs, the secret encryption key and autolock."""

    def apply_secret(
        self,
        spec: SecretSpec,
        fields: Sequence[str],
        value: bytes | None = None,
        *,
        expected_version: int = 0,
        dry_run: bool = False,
    ) -> SecretApplied:
        """Creates or updates a secret.

        A `value` that differs from the latest version creates a new version, and starts rollouts of
        the services that follow the secret. None keeps the current value.
        """
        return self._rpc(
            "ApplySecret",
            SecretApplied,
            spec=spec,
            fields=fields,
            value=value,
            expected_version=expected_version,
            dry_run=dry_run,
        )

    def get_secret(self, name: str, *, stale: bool = False) -> SecretView:
        """Returns a secret without its values. Raises NotFound if it does not exist."""
        return self._rpc("GetSecret", SecretView, name=name, stale=stale)

    def list_secrets(self, *, stale: bool = False) -> tuple[SecretView, ...]:
        """Returns all secrets, without their values."""
        return self._rpc_list("ListSecrets", SecretView, stale=stale)

    def delete_secret(self, name: str, *, expected_version: int = 0, dry_run: bool = False) -> bool:
        """Removes a secret. Returns True if it existed. Raises FailedPrecondition if it is in
        use.
        """
        return self._rpc_changed(
            "DeleteSecret", name=name, expected_version=expected_version, dry_run=dry_run
        )

    def get_secret_keys(self, *, stale: bool = False) -> SecretKeysView:
        """Returns the encryption key's ID and rotation progress. Raises NotFound if there is no
        key.
        """
        return self._rpc("GetSecretKeys", SecretKeysView, stale=stale)

    def rotate_secret_keys(
        self, *, older_than: timedelta = timedelta(), dry_run: bool = False
    ) -> bool:
        """Re-encrypts all secrets with a new key, unless the key is younger than `older_than`.

        Returns True if a rotation was, or would be, started. `rotations.wait_resealed` waits for
        it.
        """
        return self._rpc_changed("RotateSecretKeys", dry_run=dry_run, older_than=older_than)

    def get_autolock(self, *, stale: bool = False) -> AutolockView:
        """Returns whether autolock is enabled and which managers are currently locked."""
        return self._rpc("GetAutolock", AutolockView, stale=stale)

    def apply_autolock(self, lock: KeyLock | None, key: bytes, *, expected: str) -> AutolockView:
        """Enables autolock with `lock` and its key, or disables it if `lock` is None.

        `expected` is the ID of the current lock. `bootstrap.autolock` derives locks from
        passphrases.
        """
        return self._rpc("ApplyAutolock", AutolockView, lock=lock, key=key, expected=expected)

    def unlock(self, lock_id: str, key: bytes) -> AutolockView:
        """Sends the unlock key to all managers. Raises InvalidInput if the key is wrong."""
        return self._rpc("Unlock", AutolockView, lock_id=lock_id, key=key)

    def apply_config(
        self,
        spec: ConfigSpec,
        fields: Sequence[str],
        value: bytes | None = None,
        *,
        expected_version: int = 0,
        dry_run: bool = False,
    ) -> ConfigApplied:
        """Creates or updates a config, in the same way as `apply_secret`."""
        return self._rpc(
            "ApplyConfig",
            ConfigApplied,
            spec=spec,
            fields=fields,
            value=value,
            expected_version=expected_version,
            dry_run=dry_run,
        )

    def get_config(self, name: str, *, stale: bool = False) -> ConfigView:
        """Returns a config with all its versions. Raises NotFound if it does not exist."""
        return self._rpc("GetConfig", ConfigView, name=name, stale=stale)

    def list_configs(self, *, stale: bool = False) -> tuple[ConfigView, ...]:
        """Returns all configs, without their contents."""
        return self._rpc_list("ListConfigs", ConfigView, stale=stale)

    def delete_config(self, name: str, *, expected_version: int = 0, dry_run: bool = False) -> bool:
        """Removes a config. Returns True if it existed. Raises FailedPrecondition if it is in
        use.
        """
        return self._rpc_changed(
            "DeleteConfig", name=name, expected_version=expected_version, dry_run=dry_run
        )
