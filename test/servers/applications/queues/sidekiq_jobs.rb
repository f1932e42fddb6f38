# A Sidekiq job that records its number. Run as a program, it enqueues the numbers of standard input: see `scenario.ts`.
require "sidekiq"

if ENV["SENTINEL_HOSTS"]
  sentinels = ENV["SENTINEL_HOSTS"].split(",").map { |host| { host: host, port: 26379 } }
  Sidekiq.redis = { url: "redis://mymaster", sentinels: sentinels, password: ENV["PASSWORD"] }
end

class Record
  include Sidekiq::Worker

  def perform(number)
    File.write(ENV.fetch("DONE_FILE"), "#{number} #{Time.now.to_f}\n", mode: "a")
  end
end

if $PROGRAM_NAME == __FILE__
  $stdout.sync = true
  $stdin.each_line do |line|
    Record.perform_async(Integer(line))
    puts "accepted #{line}"
  rescue Redis::BaseError => error
    puts "refused #{line.chomp} #{error.class}"
    sleep 0.1
  end
end
