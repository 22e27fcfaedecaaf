using System.Globalization;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// Remembers when the two periodic integrity checks last ran: the checksum scan of the value files, and the comparison of state hashes
/// between members. The times are saved in a hint file, so that a node that restarts more often than <c>storage.check-interval</c> still
/// runs the checks. This class is thread-safe.
/// </summary>
/// <param name="files">The disk.</param>
/// <param name="root">The data directory, or null if nothing is saved.</param>
internal sealed class CheckTimes(IFileSystem files, string? root)
{
    private const string Name = "checked";

    /// <summary>A longer resume key is truncated, which only makes the scan repeat some values.</summary>
    private const int MaxKeyBytes = 1024;

    private static readonly TimeSpan s_longAgo = TimeSpan.FromDays(36_500);

    private readonly Lock _gate = new();
    private Saved _current = Parse(root is null ? null : HintFile.Read(files, Path.Combine(root, Name)));
    private Saved? _saved;

    /// <summary>The key at which an interrupted scan of the values resumes.</summary>
    public byte[] NextKey => Convert.FromHexString(Volatile.Read(ref _current).NextKey);

    public TimeSpan GetValuesAge(DateTimeOffset now) => GetAge(GetOrInitialize(now).Values, now);

    public TimeSpan GetStateAge(DateTimeOffset now) => GetAge(GetOrInitialize(now).State, now);

    public void OnValuesChecked(DateTimeOffset now) => Update(saved => saved with { Values = now.ToUnixTimeMilliseconds(), NextKey = "" });

    /// <summary>Records that an unfinished scan has verified the values of all keys below <paramref name="key"/>.</summary>
    public void OnValuesCheckedBelow(byte[] key) =>
        Update(saved => saved with { NextKey = Convert.ToHexString(key, 0, Math.Min(key.Length, MaxKeyBytes)) });

    public void OnStateChecked(DateTimeOffset now) => Update(saved => saved with { State = now.ToUnixTimeMilliseconds() });

    /// <summary>Writes the file if anything has changed. Only one thread may call this.</summary>
    public void Save(DateTimeOffset now)
    {
        var current = GetOrInitialize(now);
        if (root is null || current == _saved) return;
        var text = string.Create(CultureInfo.InvariantCulture, $"{current.Values} {current.State} {current.NextKey}\n");
        if (HintFile.TryWrite(files, Path.Combine(root, Name), text, isDurable: false)) _saved = current;
    }

    /// <summary>
    /// Returns the time since a check. A time in the future means that the clock was wrong, so the check is treated as overdue.
    /// </summary>
    private static TimeSpan GetAge(long? then, DateTimeOffset now) =>
        now.ToUnixTimeMilliseconds() - then!.Value is var age and >= 0 && age < s_longAgo.TotalMilliseconds
            ? TimeSpan.FromMilliseconds(age)
            : s_longAgo;

    /// <summary>Parses the file. If a power loss has corrupted it, both checks are due.</summary>
    private static Saved Parse(string? text)
    {
        if (text is null) return new(null, null, "");
        return text.TrimEnd('\n').Split(' ') is [var first, var second, var key] && key.Length % 2 == 0 && key.All(char.IsAsciiHexDigit)
            && long.TryParse(first, out var values) && long.TryParse(second, out var state)
                ? new(values, state, key)
                : new(0, 0, "");
    }

    /// <summary>Returns the times, after setting any missing one to the current time.</summary>
    private Saved GetOrInitialize(DateTimeOffset now) => Update(saved =>
        saved with { Values = saved.Values ?? now.ToUnixTimeMilliseconds(), State = saved.State ?? now.ToUnixTimeMilliseconds() });

    private Saved Update(Func<Saved, Saved> change)
    {
        lock (_gate) return _current = change(_current);
    }

    /// <summary>
    /// The file's content: the Unix times in milliseconds of the last value scan and the last state comparison (null if unknown), and the
    /// resume key in hexadecimal.
    /// </summary>
    private sealed record Saved(long? Values, long? State, string NextKey);
}
