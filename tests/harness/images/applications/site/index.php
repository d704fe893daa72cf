<?php
// Counts its readers in the database, and shows what the clock wrote into the volume.
$database = new mysqli(getenv('DATABASE_HOST'), 'blog', getenv('DATABASE_PASSWORD'), 'blog');
$database->query('CREATE TABLE IF NOT EXISTS readers (id INT AUTO_INCREMENT PRIMARY KEY)');
$database->query('INSERT INTO readers VALUES ()');
printf("%s: reader %d, %s, %s\n", getenv('TITLE'), $database->insert_id, ini_get('memory_limit'),
    trim(@file_get_contents('today.txt')));
