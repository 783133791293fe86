# Sidekiq. Its server is a separate process that prints the jobs it has completed.

require "sidekiq"

REDIS = { url: ENV.fetch("REDIS_URL") }
if (sentinel = ENV["SENTINEL_CONFIG"]) # a sentinelConfig; see sentinel_test.go
  config = JSON.parse(sentinel, symbolize_names: true)
  REDIS[:sentinels] = config[:sentinels].map { |address| address.merge(password: config[:sentinelPassword]) }
  REDIS.merge!(role: :master, password: config[:password])
  REDIS[:ssl_params] = { ca_file: config[:ca] } if config[:ca]
end
Sidekiq.configure_client { |config| config.redis = REDIS }
Sidekiq.configure_server { |config| config.redis = REDIS }

class Mail
  include Sidekiq::Worker

  def perform(name)
    $stdout.write("did #{name}\n")
    $stdout.flush
  end
end

return if Sidekiq.server?

server = IO.popen(["sidekiq", "--require", File.expand_path(__FILE__), "--concurrency", "5", "--timeout", "1", err: File::NULL])
at_exit { Process.kill(:KILL, server.pid) }
done = Queue.new
Thread.new { server.each_line { |line| done << line[/^did (\S+)/, 1] } }

# again retries an attempt until it succeeds.
def again
  deadline = Time.now + 30
  begin
    yield
  rescue StandardError
    raise if Time.now > deadline
    sleep 0.05
    retry
  end
end

while (line = $stdin.gets)
  names = Array.new(20) { |i| "#{line.strip}-#{i}" }
  names.each { |name| again { Mail.perform_async(name) } }
  deadline = Time.now + 30
  until names.empty? || Time.now > deadline
    done.empty? ? sleep(0.01) : names.delete(done.pop)
  end
  puts names.empty? ? "ok" : "error never ran: #{names}"
  $stdout.flush
end
