using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Cli.EtcdFlags;

/// <summary>
/// Translates etcd's flags for timeouts, limits, tokens, compaction and logging into ActorQuorum settings, for <c>aq etcd</c>.
/// </summary>
internal sealed class TuningFlags(FlagSet flags, FlagTranslation translation)
{
    private const long MaxDiskQuotaBytes = 16L << 40;

    public void Translate()
    {
        // The fallbacks are etcd's defaults, in milliseconds.
        translation.Set("election.heartbeat", flags["heartbeat-interval"]?.Number ?? 100, flags["heartbeat-interval"]);
        translation.Set("election.timeout", flags["election-timeout"]?.Number ?? 1000, flags["election-timeout"]);
        if (flags["corrupt-check-time"] is { Text: not ("0" or "0s") } check)
        {
            // In etcd's YAML file, a duration without a unit is in nanoseconds.
            translation.Set("storage.check-interval", check.Text.All(char.IsAsciiDigit) ? $"{check.Text}ns" : check.Text, check);
        }

        if (flags["watch-progress-notify-interval"] is { } progress)
            SetDuration("server.progress-interval", progress.Text, progress, TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(1));
        TranslateTokens();
        TranslateLimits();
        TranslateCompaction();
        TranslateLogs();
    }

    private void TranslateLimits()
    {
        // A zero or negative quota sets no quota here.
        if (flags["quota-backend-bytes"] is { Text: not ['0' or '-', ..] } quota)
        {
            if (quota.Number <= MaxDiskQuotaBytes) translation.Set("storage.disk-quota", quota.Number, quota);
            else flags.Ignore(quota, "a quota can be at most 16 TiB, so the disk is the limit");
        }

        if (flags["max-request-bytes"] is { } request)
        {
            var defaults = new LimitOptions();
            translation.Set("limits.request-size", request.Number, request);
            if (request.Number > defaults.FrameSizeBytes - defaults.AppendSizeBytes)
                translation.Set("limits.frame-size", request.Number + defaults.AppendSizeBytes, request);
        }

        if (flags["max-txn-ops"] is { Number: > 0 } operations)
            translation.Set("server.max-txn-ops", Math.Min(operations.Number, TxnFields.WideLimit), operations);
    }

    /// <summary>
    /// Translates the lifetime of authentication tokens. etcd's simple tokens expire after an idle time, whereas its JWTs expire at a fixed
    /// age.
    /// </summary>
    private void TranslateTokens()
    {
        var min = TimeSpan.FromSeconds(1);
        var max = TimeSpan.FromDays(366);
        if (flags["auth-token"] is { Items: ["jwt", .. var options] } jwt)
        {
            var ttl = options.LastOrDefault(option => option.StartsWith("ttl=", StringComparison.Ordinal))?["ttl=".Length..] ?? "5m";
            SetDuration("server.token-idle-time", ttl, jwt, min, max);
            SetDuration("server.token-max-age", ttl, jwt, min, max);
            flags.AddNotice($"ignores the keys in {jwt.Source}: the cluster signs its tokens with its own key.");
            flags.Ignore(flags["auth-token-ttl"], "as in etcd, it applies only to simple tokens");
        }
        else if (flags["auth-token-ttl"] is { } seconds)
        {
            SetDuration("server.token-idle-time", $"{Math.Min(seconds.Number, int.MaxValue)}s", seconds, min, max);
        }
    }

    /// <summary>
    /// Sets a duration, clamped to the given range. Zero keeps the default, and a number without a unit is in nanoseconds.
    /// </summary>
    private void SetDuration(string key, string text, FlagValue from, TimeSpan min, TimeSpan max)
    {
        if (!Durations.TryParse(text.All(char.IsAsciiDigit) ? $"{text}ns" : text, out var time))
            throw from.Error($"has \"{text}\", which is not a duration such as 5s or 1h30m.");
        if (time <= TimeSpan.Zero) return;
        var nearest = TimeSpan.FromTicks(Math.Clamp(time.Ticks, min.Ticks, max.Ticks));
        if (nearest != time) flags.AddNotice($"{from.Source} is out of range, so {key} is {(long)nearest.TotalMilliseconds}ms.");
        translation.Set(key, (long)nearest.TotalMilliseconds, from);
    }

    /// <summary>
    /// Disables ActorQuorum's default compaction unless a flag requests compaction, because etcd keeps every revision by default.
    /// </summary>
    private void TranslateCompaction()
    {
        if (flags["auto-compaction-mode"] is { Text: not ("periodic" or "revision") } mode)
            throw mode.Error($"must be periodic or revision, but is \"{mode.Text}\".");
        var retention = flags["auto-compaction-retention"];
        translation.Set("compaction.max-age", null, retention);
        if (retention is null || (Durations.TryParse(retention.Text, out var time) && time == TimeSpan.Zero)) return;
        if (flags["auto-compaction-mode"]?.Text == "revision") translation.Set("compaction.max-revisions", retention.Number, retention);
        else translation.Set("compaction.max-age", retention.Text.All(char.IsAsciiDigit) ? $"{retention.Text}h" : retention.Text,
            retention);
    }

    private void TranslateLogs()
    {
        if (flags["log-level"] is { } level)
            translation.Set("logging.level", level.Text is "panic" or "fatal" ? "critical" : level.Text, level);
        if (flags["debug"] is { IsOn: true } debug) translation.Set("logging.level", "debug", debug);
        if (flags["log-format"] is { } format)
            translation.Set("logging.console.format", format.Text == "console" ? "text" : format.Text, format);
        if (flags["log-outputs"] is not { } outputs) return;
        var file = outputs.Items.FirstOrDefault(output => output is not ("default" or "stdout" or "stderr" or "systemd/journal"));
        if (file is not null) translation.Set("logging.file.path", file, outputs);
        foreach (var output in outputs.Items.Where(output => output != file && output is not ("default" or "stdout")))
            flags.AddNotice($"ignores {output} in {outputs.Source}: the log goes to standard output, and to one file.");
    }
}
