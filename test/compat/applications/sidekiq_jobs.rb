# Sidekiq. Its server is a separate process that prints the jobs it has completed.

require "sidekiq"

ADDRESS = ENV.fetch("REDIS_URL")
Sidekiq.configure_client { |config| config.redis = { url: ADDRESS } }
Sidekiq.configure_server { |config| config.redis = { url: ADDRESS } }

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
