using System.Text;

namespace ActorQuorum.Roles;

/// <summary>
/// Writes a script's output to the log. Long lines are truncated, and lines over the rate limit are counted and dropped, so a
/// script cannot exhaust memory or flood the log.
/// </summary>
internal sealed class ScriptOutput(Action<string> write, TimeProvider time)
{
    /// <summary>The maximum number of bytes logged per line.</summary>
    public const int LineBytes = 1000;

    /// <summary>The number of lines that can be logged before the rate limit applies.</summary>
    public const int BurstLines = 100;

    public const int LinesPerSecond = 20;

    private readonly byte[] _line = new byte[LineBytes];
    private int _lineBytes;
    private long _cutBytes;
    private double _allowance = BurstLines;
    private long _allowanceAt = time.GetTimestamp();
    private long _leftOut;

    public void Take(ReadOnlySpan<byte> bytes)
    {
        while (bytes.IndexOf((byte)'\n') is >= 0 and var end)
        {
            Append(bytes[..end]);
            EndLine();
            bytes = bytes[(end + 1)..];
        }

        Append(bytes);
    }

    /// <summary>Writes the last line after the output has ended.</summary>
    public void End()
    {
        if (_lineBytes > 0) EndLine();
        ReportLeftOut();
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        var kept = Math.Min(bytes.Length, LineBytes - _lineBytes);
        bytes[..kept].CopyTo(_line.AsSpan(_lineBytes));
        _lineBytes += kept;
        _cutBytes += bytes.Length - kept;
    }

    private void EndLine()
    {
        if (IsAllowed())
        {
            ReportLeftOut();
            write(Shown(_line.AsSpan(0, _lineBytes)) + (_cutBytes > 0 ? $" … ({_cutBytes} more bytes)" : ""));
        }
        else
        {
            _leftOut++;
        }

        (_lineBytes, _cutBytes) = (0, 0);
    }

    private bool IsAllowed()
    {
        var now = time.GetTimestamp();
        _allowance = Math.Min(BurstLines, _allowance + (time.GetElapsedTime(_allowanceAt, now).TotalSeconds * LinesPerSecond));
        _allowanceAt = now;
        if (_allowance < 1) return false;
        _allowance--;
        return true;
    }

    private void ReportLeftOut()
    {
        if (_leftOut > 0) write($"… ({_leftOut} lines left out: the script prints more than {LinesPerSecond} lines per second)");
        _leftOut = 0;
    }

    /// <summary>Replaces control characters, so that a terminal does not interpret them.</summary>
    private static string Shown(ReadOnlySpan<byte> line)
    {
        var text = Encoding.UTF8.GetString(line).TrimEnd('\r').Replace('\t', ' ');
        return text.Any(char.IsControl) ? string.Concat(text.Select(c => char.IsControl(c) ? '\ufffd' : c)) : text;
    }
}
