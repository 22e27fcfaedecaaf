using System.Globalization;
using System.Runtime.CompilerServices;

namespace ActorQuorum.Cli.Native;

/// <summary>
/// The native runtime ignores a heap limit that begins with <c>0x</c>, or whose variable begins with <c>COMPlus_</c>. The usual runtime
/// accepts both, and a node derives its quotas from the limit.
/// </summary>
internal static class HeapVariables
{
    /// <summary>Call this before anything reads the limit. Returns an error message, or null.</summary>
    public static string? Apply()
    {
        if (RuntimeFeature.IsDynamicCodeSupported) return null;
        foreach (var setting in (string[])["GCHeapHardLimit", "GCHeapHardLimitPercent"])
        {
            var variable = Environment.GetEnvironmentVariable($"DOTNET_{setting}") is null ? $"COMPlus_{setting}" : $"DOTNET_{setting}";
            var text = Environment.GetEnvironmentVariable(variable).AsSpan().Trim();
            if (text is ['0', 'x' or 'X', .. var digits]) text = digits;
            if (!ulong.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var limit) || limit == 0) continue;
            try
            {
                AppContext.SetData(setting, limit);
                GC.RefreshMemoryLimit();
                return null;
            }
            catch (InvalidOperationException)
            {
                return $"{variable} is too low or not valid. Set a hexadecimal number, or unset the environment variable.";
            }
        }

        return null;
    }
}
