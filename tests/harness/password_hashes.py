"""Provides hashes of the password `secret`, as htpasswd and openssl passwd write them."""

BCRYPT = "$2y$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a"
SHA256 = "$5$rounds=6000$abcdefgh$W6rCm.oP.QsG0JS38Ye10ArmDznORaYqEWzkga/wAO0"
SHA512 = (
    "$6$abcdefgh$ltjgWl6579NluT/Vi1nwEvcil.G5Nbc4NiXZaNGStk8"
    "PSwGfQv72N2CKPPrVACtLtip/cZ/1GM/O6IND4WQhG."
)
APR1 = "$apr1$abcdefgh$h9FWgUz3n9YxylKLlR5SQ/"
BCRYPT_OF_72_X = "$2y$04$abcdefghijklmnopqrstuubzadhGtS2zEF.gu0yd0opP6cVzb.e0i"
