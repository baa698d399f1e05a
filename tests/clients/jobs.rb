# Jobs of Sidekiq. `sidekiq -r jobs.rb -q QUEUE` works, and writes the number of each job that it has done to $DONE.
# `jobs.rb QUEUE...` brings some to each queue in turn until its input ends, and prints how many it has sent.
# With $SENTINELS, a list of ports, both find the leader by them; the numbers of jobs that fail are printed first.
require "sidekiq"

redis = { url: ENV.fetch("REDIS_URL"), timeout: 60 }
sentinels = ENV.fetch("SENTINELS", "").split.map { |port| { host: URI(redis[:url]).host, port: port.to_i } }
# A push that the library repeats would count as a job that came twice.
redis.update(url: "redis://mymaster#{URI(redis[:url]).path}", sentinels: sentinels, reconnect_attempts: 0) if sentinels.any?
Sidekiq.configure_server { |config| config.redis = redis }
Sidekiq.configure_client { |config| config.redis = redis }

class Job
  include Sidekiq::Worker

  def perform(name)
    File.write(ENV.fetch("DONE"), "#{name}\n", mode: "a")
  end
end

if $PROGRAM_NAME == __FILE__
  count = 0
  until IO.select([$stdin], nil, nil, 0.001)
    queue = ARGV[count % ARGV.size]
    begin
      raise "job #{count} is refused" unless Job.set(queue: queue).perform_async("#{queue} #{count}")
    rescue Redis::BaseError, SystemCallError => error
      raise if sentinels.empty?
      warn "job #{count} has failed: #{error.class}: #{error.message}"
      puts count
    end
    count += 1
  end
  puts count
end
