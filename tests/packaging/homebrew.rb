# A stand-in for the part of Homebrew that the formula uses. It downloads nothing.
#
#   ruby homebrew.rb FORMULA SYSTEM CPU              prints the SHA-256 of each download, by URL
#   ruby homebrew.rb FORMULA SYSTEM CPU DIRECTORY    runs `install` and `test`, with the files of
#                                                    DIRECTORY/downloads
require "digest"
require "fileutils"
require "json"
require "pathname"

FORMULA, SYSTEM, CPU, DIRECTORY = ARGV

module Download
  attr_reader :location, :digest

  def url(location, using:) = @location = location
  def sha256(digest) = @digest = digest

  def stage(target)
    file = Pathname(DIRECTORY)/"downloads"/File.basename(location)
    raise "#{file} has another checksum" if Digest::SHA256.file(file).hexdigest != digest

    FileUtils.cp(file, target.mkpath.then { target })
  end
end

class Pathname
  def install_symlink(*targets) = FileUtils.ln_s(targets, mkpath.then { self })
end

module Language
  module Python
    module Virtualenv
      def virtualenv_create(root, python, system_site_packages:)
        system(python, "-m", "venv", "--without-pip", root)
      end
    end
  end
end

class Formula
  extend Download

  class << self
    %i[desc homepage license depends_on preserve_rpath].each { |name| define_method(name) { |*| } }
    %w[macos linux arm intel].each do |name|
      define_method("on_#{name}") { |&block| block.call if [SYSTEM, CPU].include?(name) }
    end

    def version(text = nil) = @version ||= text
    def resources = @resources ||= []
    def resource(_name, &block) = resources << Object.new.extend(Download).tap { _1.instance_eval(&block) }
    def test(&block) = define_method(:test, &block)
  end

  def version = self.class.version
  def resources = self.class.resources
  def buildpath = Pathname(DIRECTORY)/"build"
  def libexec = Pathname(DIRECTORY)/"libexec"
  def bin = Pathname(DIRECTORY)/"bin"
  def system(*words) = super(*words.map(&:to_s), exception: true)
  def shell_output(command) = `#{command}`.tap { raise "#{command} failed" unless $?.success? }
  def assert_equal(expected, actual) = expected == actual || raise("#{actual} is not #{expected}")
  def assert_match(part, text) = text.include?(part) || raise("#{text} lacks #{part}")

  def generate_completions_from_executable(*words)
    %w[bash zsh fish].each { |shell| shell_output([*words, shell].join(" ")) }
  end
end

load FORMULA

if DIRECTORY
  Warren.stage(Warren.new.buildpath)
  Warren.new.install
  Warren.new.test
else
  puts JSON.generate([Warren, *Warren.resources].to_h { [_1.location, _1.digest] })
end
